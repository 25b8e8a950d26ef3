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
	body := flags.String("post", "", "for get: send this body with POST")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() != 1 {
		return fmt.Errorf("%s takes one target, got %q", verb, flags.Args())
	}
	attempt := map[string]func(context.Context, string) (string, error){
		"get":  func(ctx context.Context, url string) (string, error) { return fetch(ctx, url, *body) },
		"dial": dial, "lookup": lookup, "srv": lookupSRV,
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

// fetch makes a request on a new connection.
func fetch(ctx context.Context, url, body string) (string, error) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	if body == "" {
		return get(ctx, client, url)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body)) //nolint:gosec // the URL is this client's argument
	if err != nil {
		return "", err
	}
	return send(client, request)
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
