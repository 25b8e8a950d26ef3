//go:build bench

package gatewaybench

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// clientTimeout is after how long a client gives up.
	clientTimeout = 2 * time.Second
	// lateAfter is the delay from which the generator has begun a call late.
	lateAfter = 50 * time.Millisecond
)

// callResult is what became of a call.
type callResult uint8

const (
	succeeded callResult = iota
	refused              // an error status, or the reset of a new connection
	timedOut
	cut // the end of a connection that had been served
	// begunLate is no result. A history counts these calls beside their results.
	begunLate
)

// caller makes one call, and gives up at the deadline.
type caller func(deadline time.Time) callResult

// retrying repeats a failed call at once, while its deadline allows.
func retrying(call caller, tries int) caller {
	return func(deadline time.Time) callResult {
		result := call(deadline)
		for try := 1; try < tries && result != succeeded && time.Now().Before(deadline); try++ {
			result = call(deadline)
		}
		return result
	}
}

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

func (c *http1Clients) call(deadline time.Time) callResult {
	conn, broken := c.takeIdle(), cut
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
	return func(deadline time.Time) callResult {
		ctx, cancel := context.WithDeadline(context.Background(), deadline)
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

// closedLoop returns the successes a second of so many clients that call again at once.
func closedLoop(call caller, n int, span time.Duration) float64 {
	var clients sync.WaitGroup
	var successes atomic.Int64
	began := time.Now()
	for range n {
		clients.Go(func() {
			for time.Since(began) < span {
				if call(time.Now().Add(clientTimeout)) == succeeded {
					successes.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return float64(successes.Load()) / time.Since(began).Seconds()
}

// history counts the calls that began in each second, by their result.
type history [][begunLate + 1]int

// arrivals makes calls at the times of a Poisson process, whatever becomes of the earlier ones.
func arrivals(call caller, seconds int, rate func(second int) float64) history {
	return callAt(call, seconds, func(yield func(float64) bool) {
		for at := 0.0; at < float64(seconds) && yield(at); {
			at += rand.ExpFloat64() / rate(int(at)) //nolint:gosec // a load
		}
	})
}

// callAt makes a call at each of the times, which are in seconds from now.
func callAt(call caller, seconds int, times iter.Seq[float64]) history {
	h := make(history, seconds)
	var mu sync.Mutex
	var calls sync.WaitGroup
	began := time.Now()
	for at := range times {
		due := began.Add(time.Duration(at * float64(time.Second)))
		time.Sleep(time.Until(due))
		calls.Go(func() {
			late := time.Since(due) > lateAfter
			result := call(time.Now().Add(clientTimeout))
			mu.Lock()
			defer mu.Unlock()
			if h[int(at)][result]++; late {
				h[int(at)][begunLate]++
			}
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

// late is the percentage of the calls that the generator has begun late.
func (h history) late() float64 {
	return 100 * h.count(begunLate) / max(1, h.count(succeeded, refused, timedOut, cut))
}

// leastRate is the successes a second in the worst span of so many seconds.
func (h history) leastRate(span int) float64 {
	least := h[:span].count(succeeded)
	for i := range len(h) - span + 1 {
		least = min(least, h[i:i+span].count(succeeded))
	}
	return least / float64(span)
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
