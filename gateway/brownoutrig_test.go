package gateway_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// ailingPod serves well until it is made ill, and counts its calls.
type ailingPod struct {
	address string
	ill     atomic.Bool
	calls   atomic.Int64
}

// illness is how a pod serves its nth call while it is ill. Exactly one of the two is set.
type illness struct {
	http func(n int64, w http.ResponseWriter, r *http.Request)
	tcp  func(context.Context, net.Conn)
}

func (i illness) start(t *testing.T) *ailingPod {
	t.Helper()
	p := new(ailingPod)
	if i.tcp != nil {
		p.address = rawPod(t, func(c net.Conn) {
			if p.calls.Add(1); p.ill.Load() {
				i.tcp(t.Context(), c)
			} else {
				_, _ = io.Copy(c, c)
			}
		})
		return p
	}
	p.address = i.serveHTTP(t, p)
	return p
}

// serveHTTP starts a server with the health and the counter of p, and returns its address.
func (i illness) serveHTTP(t *testing.T, p *ailingPod) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if n := p.calls.Add(1); p.ill.Load() {
			i.http(n, w, r)
		}
	}))
	server.Config.BaseContext = func(net.Listener) context.Context { return t.Context() }
	server.Start()
	t.Cleanup(func() { _ = server.Config.Close() }) // which does not wait for handlers that hang
	return server.Listener.Addr().String()
}

// brownout is a service with a pod in the preferred cluster, and one in a spare cluster.
type brownout struct {
	*httpImport
	near, far *ailingPod
	client    *http.Client
	sent      atomic.Int64
}

func (at placement) brownout(t *testing.T, i illness, e httpExport) *brownout {
	t.Helper()
	b := &brownout{near: i.start(t), far: i.start(t), client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
	if e.pods, e.spare = []string{b.near.address}, []string{b.far.address}; i.tcp != nil {
		e.appProtocol = "tcp"
	}
	b.httpImport = at.importsWithoutStalls(t, e)
	t.Cleanup(b.client.CloseIdleConnections)
	return b
}

// caller makes the nth call, until ctx ends.
type caller func(ctx context.Context, b *brownout, n int64)

// posts is a caller that gives up after a time. A POST is never retried, so only a move spares it.
func posts(timeout time.Duration) caller {
	return func(ctx context.Context, b *brownout, _ int64) { b.post(ctx, "/graphql", timeout) }
}

func (b *brownout) post(ctx context.Context, path string, timeout time.Duration) {
	ctx, cancel := withTimeout(ctx, timeout)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+b.address+path, strings.NewReader("x"))
	if res, err := b.client.Do(req); err == nil {
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
	}
}

// connects is a caller that sends a byte, and closes after the first that comes back, or after a time.
func connects(timeout time.Duration) caller {
	return func(ctx context.Context, b *brownout, _ int64) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", b.address)
		if err != nil {
			return
		}
		defer c.Close()
		ctx, cancel := withTimeout(ctx, timeout)
		defer cancel()
		defer context.AfterFunc(ctx, func() { _ = c.Close() })()
		_, _ = c.Write([]byte("x"))
		_, _ = c.Read(make([]byte, 1))
	}
}

// load begins a call every 40 ms of runTime until the test ends, whether the earlier ones are answered or not.
func (b *brownout) load(t *testing.T, call caller) {
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	all.Go(func() {
		const every = 40 * time.Millisecond
		for t.Context().Err() == nil {
			linger(t.Context(), every-runTime.now()%every)
			n := b.sent.Add(1)
			all.Go(func() { call(t.Context(), b, n) })
		}
	})
}

// split waits for the next n calls to reach a pod, and returns how many of them the spare cluster has got.
func (b *brownout) split(t *testing.T, n int64) (far int64) {
	t.Helper()
	nearBefore, farBefore := b.near.calls.Load(), b.far.calls.Load()
	b.await(t, "calls", func() bool {
		far = b.far.calls.Load() - farBefore
		return far+b.near.calls.Load()-nearBefore >= n
	})
	return far
}

func (b *brownout) await(t *testing.T, what string, done func() bool) {
	t.Helper()
	if !withinRunTime(time.Minute, done) {
		t.Fatalf("waited in vain for %s: of %d calls the pods have got %d and %d, and the evidence is %#v", what, b.sent.Load(), b.near.calls.Load(), b.far.calls.Load(), b.evidence().Degradation)
	}
}

// evidence is what the caller's gateway reports against the preferred cluster.
func (b *brownout) evidence() table.DegradedTarget {
	for _, d := range b.consumer.gw.Report().Degraded {
		if d.Cluster == b.exporter.cluster {
			return d
		}
	}
	return table.DegradedTarget{}
}
