package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// attemptTimeout is the limit of one request, connection or query.
const attemptTimeout = 3 * time.Second

// probe makes attempts of one kind at a target, one after the other, and prints a
// line for each: its result, or "error: " and the cause.
func probe(ctx context.Context, verb string, args []string) error {
	flags := flag.NewFlagSet(verb, flag.ContinueOnError)
	count := flags.Int("n", 1, "number of attempts")
	pause := flags.Duration("pause", 0, "pause after each attempt")
	var f fetcher
	flags.StringVar(&f.body, "post", "", "for get: send this body with POST")
	flags.StringVar(&f.target, "target", "", "for get: send this request target as it is, instead of the URL's")
	flags.StringVar(&f.header, "header", "", "for get: send this `name: value`, spelled as it is")
	keep := flags.Bool("keep", false, "for get: make all attempts on one connection")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() != 1 {
		return fmt.Errorf("%s takes one target, got %q", verb, flags.Args())
	}
	f.client = newClient(*keep)
	attempt := map[string]func(context.Context, string) (string, error){
		"get": f.fetch, "dial": dial, "lookup": lookup, "srv": lookupSRV,
	}[verb]
	for range *count {
		bounded, cancel := context.WithTimeout(ctx, attemptTimeout)
		line, err := attempt(bounded, flags.Arg(0))
		cancel()
		if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
			line = "no such name"
		} else if err != nil {
			line = "error: " + err.Error()
		}
		fmt.Println(line)
		time.Sleep(*pause)
	}
	return nil
}

// newClient opens a connection for each request or, with keep, only one: a request that needs another fails.
func newClient(keep bool) *http.Client {
	var dialled atomic.Bool
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: !keep,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if dialled.Swap(true) && keep {
				return nil, errors.New("the connection was not kept")
			}
			return (&net.Dialer{}).DialContext(ctx, network, address)
		},
	}}
}

// fetcher makes the requests of get. Its strings are the flags of probe.
type fetcher struct {
	client               *http.Client
	body, target, header string
}

func (f fetcher) fetch(ctx context.Context, url string) (string, error) {
	method := http.MethodGet
	if f.body != "" {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(f.body)) //nolint:gosec // the URL is this client's argument
	if err != nil {
		return "", err
	}
	request.URL.Opaque = f.target
	if name, value, found := strings.Cut(f.header, ": "); found {
		request.Header[name] = []string{value}
	}
	return send(f.client, request)
}

// dial tells "open" from "refused", as a loop that waits for a port does.
func dial(ctx context.Context, address string) (string, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "refused", nil
	}
	if err != nil {
		return "", err
	}
	return "open", conn.Close()
}

// lookup lists the addresses of a name, sorted.
func lookup(ctx context.Context, name string) (string, error) {
	addresses, err := net.DefaultResolver.LookupHost(ctx, name)
	slices.Sort(addresses)
	return strings.Join(addresses, " "), err
}

// lookupSRV lists the SRV records of a name as target:port, sorted.
func lookupSRV(ctx context.Context, name string) (string, error) {
	_, records, err := net.DefaultResolver.LookupSRV(ctx, "", "", name)
	var targets []string
	for _, record := range records {
		targets = append(targets, fmt.Sprintf("%s:%d", strings.TrimSuffix(record.Target, "."), record.Port))
	}
	slices.Sort(targets)
	return strings.Join(targets, " "), err
}
