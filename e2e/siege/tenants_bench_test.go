//go:build bench

package siege_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
)

// tenantLimit is a limit of the gateways, and a way to reach it.
type tenantLimit struct {
	name             string
	westEnv, eastEnv []string
	eastArgs         []string
	descriptors      uint64 // of west; 0 is the system's
	// leak exports a service, and returns what opens one more call to it. The call stays until ctx ends.
	leak func(context.Context, *siege) func() error
}

func TestBenchTenants(t *testing.T) {
	memory := []string{"GOMEMLIMIT=128MiB"}
	for _, l := range []tenantLimit{
		{name: "streams of a peer", eastArgs: []string{"--max-peer-streams", "4096"}, leak: leakConnections},
		{name: "descriptors", descriptors: 4096, leak: leakConnections},
		{name: "memory of the egress", westEnv: memory, leak: leakConnections},
		{name: "memory of the ingress", eastEnv: memory, leak: leakConnections},
		{name: "memory by HTTP2 streams", westEnv: memory, leak: leakStreams},
	} {
		t.Run(l.name, l.measure)
	}
}

func (l tenantLimit) measure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := newSiege(t)
	leak := l.leak(ctx, s)
	west, east := s.start("eu-west", "gw-1", l.westEnv), s.start("us-east", "gw-1", l.eastEnv, l.eastArgs...)
	s.join(west, east)
	s.awaitTraffic()
	if l.descriptors > 0 {
		if err := unix.Prlimit(west.cmd.Process.Pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: l.descriptors, Max: l.descriptors}, nil); err != nil {
			t.Fatal(err)
		}
	}
	alone, failed := s.bystand(func(calls int) bool { return calls < bystanderCalls })

	var held, refused atomic.Int64
	var leaking sync.WaitGroup
	leaking.Go(func() {
		for ctx.Err() == nil && held.Load() < maxLeaked {
			if leak() == nil {
				held.Add(1)
				continue
			}
			refused.Add(1)
			time.Sleep(10 * time.Millisecond)
		}
	})
	_, failedFilling := s.bystand(func(int) bool { return refused.Load() < 150 && held.Load() < maxLeaked })
	beside, failedBeside := s.bystand(func(calls int) bool { return calls < bystanderCalls })
	cancel()
	leaking.Wait()

	failed += failedFilling + failedBeside
	t.Logf("one tenant holds %d calls; the other fails %d, and its p99 goes from %s to %s (x%.2f)", held.Load(), failed, alone, beside, float64(beside)/float64(alone))
	if held.Load() >= maxLeaked {
		t.Error("the limit was not reached")
	}
	if failed > 0 || beside > 2*alone {
		t.Error("want no failed call, and at most twice the p99")
	}
}

const bystanderCalls, maxLeaked = 1500, 8000

// bystand makes calls in turn: on a new TCP connection, by HTTP/1 and by HTTP/2.
func (s *siege) bystand(goOn func(calls int) bool) (p99 time.Duration, failed int) {
	h1, h2 := browser(false), browser(true)
	defer h1.CloseIdleConnections()
	defer h2.CloseIdleConnections()
	calls := []func() error{func() error { _, err := s.request(s.t.Context()); return err }, func() error { return s.post(h1) }, func() error { return s.post(h2) }}
	var took []time.Duration
	for len(took) == 0 || goOn(len(took)) {
		began := time.Now()
		if calls[len(took)%len(calls)]() != nil {
			failed++
		}
		took = append(took, time.Since(began))
		time.Sleep(time.Millisecond)
	}
	slices.Sort(took)
	return took[len(took)*99/100].Round(time.Microsecond), failed
}

var leaky = federation.ServicePort{Service: federation.ServiceName{Namespace: "other", Name: "leaky"}, Port: 80}

func leakConnections(ctx context.Context, s *siege) func() error {
	to := &siege{egress: s.export(leaky, "", s.echo())}
	return func() error {
		c, err := to.connect()
		if err == nil {
			context.AfterFunc(ctx, func() { _ = c.Close() })
		}
		return err
	}
}

func leakStreams(ctx context.Context, s *siege) func() error {
	pod := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-ctx.Done()
	}))
	pod.Config.Protocols = protocols(false, true)
	pod.Start()
	s.t.Cleanup(pod.Close)
	url, c := "http://"+s.export(leaky, "http", pod.Listener.Addr().String()), browser(true)
	return func() error {
		response, err := c.Get(url)
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			return errors.Join(errors.New(response.Status), response.Body.Close())
		}
		context.AfterFunc(ctx, func() { _ = response.Body.Close() })
		return nil
	}
}
