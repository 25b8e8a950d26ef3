//go:build bench

package gatewaybench

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// clientTimeout is after how long a client gives up. None ever retries.
const clientTimeout = 2 * time.Second

// callResult is what became of a call.
type callResult uint8

const (
	succeeded callResult = iota
	refused              // an error status, or the reset of a new connection
	timedOut
	cut // the end of a connection that had been served
)

// caller makes one call.
type caller func() callResult

const (
	getRequest  = "GET / HTTP/1.1\r\nHost: bench\r\n\r\n"
	postRequest = "POST / HTTP/1.1\r\nHost: bench\r\nContent-Length: 3\r\n\r\nbuy"
)

// http1Clients take the connection that was used last if one is idle, and else dial.
type http1Clients struct {
	from             place
	address, request string
	keepAlive        bool

	mu   sync.Mutex
	idle []net.Conn
}

func (w *world) http1Caller(address, request string, keepAlive bool) caller {
	c := &http1Clients{from: w.west, address: address, request: request, keepAlive: keepAlive}
	w.t.Cleanup(func() {
		for _, conn := range c.idle {
			_ = conn.Close()
		}
	})
	return c.call
}

func (c *http1Clients) takeIdle() (conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.idle) - 1; last >= 0 {
		conn, c.idle = c.idle[last], c.idle[:last]
	}
	return conn
}

func (c *http1Clients) call() callResult {
	deadline, conn, broken := time.Now().Add(clientTimeout), c.takeIdle(), cut
	if conn == nil {
		ctx, cancel := context.WithDeadline(context.Background(), deadline)
		defer cancel()
		dialed, err := c.from.dial(ctx, c.address)
		if err != nil {
			return failure(err, refused)
		}
		conn, broken = dialed, refused
	}
	_ = conn.SetDeadline(deadline)
	response, err := exchangeOn(conn, c.request) //nolint:bodyclose // drained does
	if err != nil || !c.keepAlive || response.Close {
		_ = conn.Close()
	} else {
		c.mu.Lock()
		c.idle = append(c.idle, conn)
		c.mu.Unlock()
	}
	return resultOf(response, err, broken)
}

func exchangeOn(conn net.Conn, request string) (*http.Response, error) {
	if _, err := io.WriteString(conn, request); err != nil {
		return nil, err
	}
	return drained(http.ReadResponse(bufio.NewReaderSize(conn, 2<<10), nil))
}

func drained(response *http.Response, err error) (*http.Response, error) {
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(io.Discard, response.Body)
	return response, errors.Join(err, response.Body.Close())
}

func resultOf(response *http.Response, err error, broken callResult) callResult {
	switch {
	case err != nil:
		return failure(err, broken)
	case response.StatusCode != http.StatusOK || response.Header.Get("Grpc-Status") != "":
		return refused
	}
	return succeeded
}

func failure(err error, broken callResult) callResult {
	if late, ok := errors.AsType[net.Error](err); ok && late.Timeout() {
		return timedOut
	}
	return broken
}

// http2Caller spreads its calls over eight connections. With grpc they are POSTs with gRPC's headers.
func (w *world) http2Caller(address string, grpc bool) caller {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	var conns [8]*http.ClientConn
	for i := range conns {
		conn, err := transport.NewClientConn(w.t.Context(), "http", address)
		if err != nil {
			w.t.Fatal(err)
		}
		w.t.Cleanup(func() { _ = conn.Close() })
		conns[i] = conn
	}
	var turn atomic.Int64
	return func() callResult {
		ctx, cancel := context.WithTimeout(context.Background(), clientTimeout)
		defer cancel()
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address, nil) // the address is valid
		if grpc {
			request.Method, request.Body, request.ContentLength = http.MethodPost, io.NopCloser(bytes.NewReader(make([]byte, 5))), 5
			request.Header = http.Header{"Content-Type": {"application/grpc"}, "Grpc-Timeout": {"2S"}}
		}
		conn := conns[turn.Add(1)%int64(len(conns))]
		response, err := drained(conn.RoundTrip(request)) //nolint:bodyclose // drained does
		if conn.Err() != nil {
			return cut
		}
		return resultOf(response, err, refused)
	}
}

// closedLoop returns the successes a second of 32 clients that call again at once.
func closedLoop(call caller, span time.Duration) float64 {
	var clients sync.WaitGroup
	var successes atomic.Int64
	began := time.Now()
	for range 32 {
		clients.Go(func() {
			for time.Since(began) < span {
				if call() == succeeded {
					successes.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return float64(successes.Load()) / time.Since(began).Seconds()
}

// history counts the calls that began in each second, by their result.
type history [][cut + 1]int

// arrivals makes calls at the times of a Poisson process, whatever becomes of the earlier ones.
func arrivals(call caller, seconds int, rate func(second int) float64) history {
	h := make(history, seconds)
	var mu sync.Mutex
	var calls sync.WaitGroup
	began := time.Now()
	for at := 0.0; at < float64(seconds); at += rand.ExpFloat64() / rate(int(at)) { //nolint:gosec // a load
		time.Sleep(time.Until(began.Add(time.Duration(at * float64(time.Second)))))
		second := int(at)
		calls.Go(func() {
			result := call()
			mu.Lock()
			defer mu.Unlock()
			h[second][result]++
		})
	}
	calls.Wait()
	return h
}

func (h history) count(results ...callResult) (n float64) {
	for _, second := range h {
		for _, result := range results {
			n += float64(second[result])
		}
	}
	return n
}

// failed is in percent.
func (h history) failed() float64 {
	bad := h.count(refused, timedOut, cut)
	return 100 * bad / max(1, bad+h.count(succeeded))
}

// recovery is the second at which four in a row begin with 99 % success each; the history's length if none do.
func (h history) recovery() float64 {
	const span = 4
	good := 0
	for i := range h {
		if good++; h[i:i+1].failed() > 1 {
			good = 0
		}
		if good == span {
			return float64(i + 1 - span)
		}
	}
	return float64(len(h))
}

func sum(histories []history) history {
	all := make(history, len(histories[0]))
	for _, h := range histories {
		for second, counts := range h {
			for result, n := range counts {
				all[second][result] += n
			}
		}
	}
	return all
}
