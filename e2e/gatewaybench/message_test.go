//go:build bench

package gatewaybench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	largestMessage = 1 << 20
	// warmUps is how many messages of a size go before it is measured: congestion windows grow meanwhile.
	warmUps = 5
)

// TestBenchMessage: one message after another on a kept connection over the 66 ms link, through our gateways and
// directly, with the host's congestion control. A GET's response has the size, and a POST's body.
// message_vs_direct_ratio is the worst of the medians' ratios.
func TestBenchMessage(t *testing.T) {
	worst := 0.0
	for _, v := range []httpVersion{http1, http2} {
		w := newFarWorld(t)
		w.endpoint = w.messageServer()
		ours, direct := w.httpGateways(v), w.direct()
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			for _, kib := range []int{1, 50, 256, largestMessage >> 10} {
				trips := costs{}
				for _, p := range []*pair{ours, direct} {
					send := w.keptClient(v, p.address)
					for i := range warmUps + *rounds {
						if took := send(method, kib<<10); i >= warmUps {
							trips.add(p, rtts(took))
						}
					}
				}
				trips.print(fmt.Sprintf("message_%s_%s_%dkib", v, strings.ToLower(method), kib), "RTT")
				worst = max(worst, median(trips[ours.name])/median(trips[direct.name]))
			}
		}
	}
	line("message_vs_direct_ratio", worst, "ratio")
}

// messageServer reads each request's body, and answers with as many bytes as its query says.
func (w *world) messageServer() string {
	w.t.Helper()
	l, err := w.east.listen()
	if err != nil {
		w.t.Fatal(err)
	}
	filler := make([]byte, largestMessage)
	server := &http.Server{Protocols: new(http.Protocols), ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(to http.ResponseWriter, r *http.Request) {
		size, _ := strconv.Atoi(r.URL.RawQuery)
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = to.Write(filler[:size])
	})}
	server.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerConnection: 2 * largestMessage, MaxReceiveBufferPerStream: 2 * largestMessage}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	w.t.Cleanup(func() { _ = server.Close() })
	w.work.Go(func() { _ = server.Serve(l) })
	return l.Addr().String()
}

// keptClient returns a function that times requests to a messageServer, all on one connection.
func (w *world) keptClient(v httpVersion, address string) func(method string, size int) time.Duration {
	var dials atomic.Int32
	transport := &http.Transport{Protocols: new(http.Protocols), DialContext: func(ctx context.Context, _, to string) (net.Conn, error) {
		dials.Add(1)
		return w.west.dial(ctx, to)
	}}
	transport.Protocols.SetHTTP1(v == http1)
	transport.Protocols.SetUnencryptedHTTP2(v == http2)
	w.t.Cleanup(transport.CloseIdleConnections)
	client := &http.Client{Transport: transport, Timeout: 20 * time.Second}
	return func(method string, size int) time.Duration {
		var body io.Reader
		if method == http.MethodPost {
			body, size = bytes.NewReader(make([]byte, size)), 2
		}
		request, err := http.NewRequestWithContext(w.t.Context(), method, fmt.Sprintf("http://%s/?%d", address, size), body)
		if err != nil {
			w.t.Fatal(err)
		}
		began := time.Now()
		response, err := client.Do(request)
		if err != nil {
			w.t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		if got, err := io.Copy(io.Discard, response.Body); err != nil || got != int64(size) || dials.Load() != 1 {
			w.t.Fatalf("%s on connection %d: %s, %d bytes, %v", method, dials.Load(), response.Status, got, err)
		}
		return time.Since(began)
	}
}
