// Command app is what runs in the pods of the kind tests: a service that says who
// answers (`app serve`, `app serve-hostname`, `app nameserver`), an open-loop client that prints a line for each
// request (`app load`) or each run of a program (`app repeat`), a flood (`app flood`), a load balancer (`app balance`), a webhook that hangs (`app silent`), and the small clients of probe.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/e2e/echo"
	"github.com/causeway-mesh/causeway/e2e/load"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "app:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errors.New("want serve, serve-hostname, nameserver, load, flood, repeat, balance, silent, get, dial, lookup or srv")
	}
	switch args[0] {
	case "serve":
		return serve(ctx, args[1:])
	case "serve-hostname":
		return serveHostname(ctx, args[1:])
	case "nameserver":
		return nameServer(ctx)
	case "load":
		return drive(ctx, args[1:])
	case "flood":
		return flood(ctx, args[1:])
	case "balance":
		return balance(ctx, args[1:])
	case "silent":
		return silent(ctx)
	case "repeat":
		return repeat(ctx, args[1:])
	case "get", "dial", "lookup", "srv":
		return probe(ctx, args[0], args[1:])
	}
	return fmt.Errorf("%q: want serve, serve-hostname, nameserver, load, flood, repeat, balance, silent, get, dial, lookup or srv", args[0])
}

// serve answers as CLUSTER/POD_NAME until ctx ends, then lets requests finish.
func serve(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("serve", flag.ContinueOnError)
	listen := flags.String("listen", ":8080", "address")
	linger := flags.Duration("linger", 0, "how long to go on serving after SIGTERM")
	sick := flags.Bool("sick", false, "answer every request with 503")
	mirrors := flags.Bool("mirror", false, "answer every request with its head as it arrived")
	mutualTLS := flags.String("mutual-tls", "", "directory with tls.crt, tls.key and the clients' ca.crt")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *mirrors {
		return mirror(ctx, *listen)
	}
	server := &http.Server{
		Addr: *listen, ReadHeaderTimeout: 10 * time.Second,
		Handler: hangable(echo.Handler(os.Getenv("CLUSTER") + "/" + os.Getenv("POD_NAME"))),
	}
	if *sick {
		server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	}
	context.AfterFunc(ctx, func() {
		time.Sleep(*linger)
		bounded, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_ = server.Shutdown(bounded)
	})
	if err := listenAndServe(server, *mutualTLS); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// drive makes a request on a new connection every so often until ctx ends.
func drive(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("load", flag.ContinueOnError)
	url := flags.String("url", "", "what to get")
	every := flags.Duration("every", 20*time.Millisecond, "pause between scheduled moments")
	limit := flags.Duration("timeout", 5*time.Second, "bound of one request")
	pool := flags.Bool("pool", false, "keep the connections, as a database's pool does")
	method := flags.String("method", http.MethodGet, "of the requests, which have no body")
	users := flags.Int("users", 0, "take turns among so many users with cookies, and add #<user> to each answer")
	oneAddress := flags.Bool("one-address", false, "try only one of the host's addresses, as many clients do")
	if err := flags.Parse(args); err != nil {
		return err
	}
	transport := &http.Transport{DisableKeepAlives: !*pool, DialContext: (&net.Dialer{}).DialContext}
	if *oneAddress {
		transport.DialContext = dialOneAddress
	}
	call := asUsers(transport, *users)
	var mu sync.Mutex
	recorder := &load.Recorder{
		Every: *every, Timeout: *limit,
		Do: func(ctx context.Context) (string, error) {
			request, err := http.NewRequestWithContext(ctx, *method, *url, nil)
			if err != nil {
				return "", err
			}
			return call(request)
		},
		OnResult: func(r load.Result) {
			mu.Lock()
			defer mu.Unlock()
			fmt.Println(load.Line(r))
		},
	}
	recorder.Run(ctx)
	return nil
}

// answerBound is the most that an answer may hold, in bytes.
const answerBound = 1 << 10

func get(ctx context.Context, client *http.Client, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	return send(client, request)
}

func send(client *http.Client, request *http.Request) (string, error) {
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, answerBound))
	if err != nil {
		return "", err
	}
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %s", response.Status)
	}
	return strings.TrimSpace(string(body)), nil
}
