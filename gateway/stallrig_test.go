package gateway_test

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// Clients, gateways and pods share this process. When it stalls for a second, healthy pods really do answer late, and
// their clients give up. A gateway rightly acts on that, and may then back off for minutes. Tests of outlier detection
// therefore time all three by a clock that stands still during a stall.

// A starved process may still fire its timers on time, while each wait for a socket takes long. So a tick of the clock
// is a pause and then tickTrips round trips on loopback, about as many waits as a call has. It counts for maxTick at most.
const tickPause, tickTrips, maxTick = 20 * time.Millisecond, 8, 60 * time.Millisecond

// stallClock is real time, without the stalls of this process while any test watches for them.
type stallClock struct {
	ticker sync.Mutex // held by the watcher that makes the next tick

	mu       sync.Mutex
	watchers int
	ticked   time.Time
	elapsed  time.Duration // until ticked
}

var runTime = stallClock{ticked: time.Now()}

func (c *stallClock) now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at(time.Now())
}

func (c *stallClock) at(now time.Time) time.Duration {
	if c.watchers == 0 {
		return c.elapsed + now.Sub(c.ticked)
	}
	return c.elapsed + min(now.Sub(c.ticked), maxTick)
}

func (c *stallClock) tick(newWatchers int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.elapsed, c.ticked = c.at(now), now
	c.watchers += newWatchers
}

// watch leaves out stalls until the test ends.
func (c *stallClock) watch(t *testing.T) {
	t.Helper()
	echo, err := new(net.Dialer).DialContext(t.Context(), "tcp", rawPod(t, func(c net.Conn) { _, _ = io.Copy(c, c) }))
	if err != nil {
		t.Fatal(err)
	}
	c.tick(1)
	began, reading := time.Now(), c.now()
	var ticking sync.WaitGroup
	ticking.Go(func() {
		defer echo.Close()
		for b := make([]byte, 1); t.Context().Err() == nil; {
			c.ticker.Lock()
			<-time.After(tickPause)
			for range tickTrips {
				_, _ = echo.Write(b)
				_, _ = echo.Read(b)
			}
			c.tick(0)
			c.ticker.Unlock()
		}
		c.tick(-1)
	})
	t.Cleanup(func() {
		if ticking.Wait(); t.Failed() {
			took := time.Since(began)
			t.Logf("the process has stalled for %s of %s", took-(c.now()-reading), took)
		}
	})
}

// withinRunTime is polltest.Within for a limit in runTime.
func withinRunTime(limit time.Duration, ok func() bool) (met bool) {
	end := runTime.now() + limit
	polltest.Within(5*limit, func() bool { met = ok(); return met || runTime.now() > end })
	return met
}

// linger waits for d of runTime, or until ctx ends.
func linger(ctx context.Context, d time.Duration) {
	for end := runTime.now() + d; d > 0 && ctx.Err() == nil; d = end - runTime.now() {
		select {
		case <-ctx.Done():
		case <-time.After(max(d, 2*time.Millisecond)): // the clock may stand still just before the end
		}
	}
}

// withTimeout returns a context that ends after d of runTime.
func withTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() { linger(ctx, d); cancel() }()
	return ctx, cancel
}

// importsWithoutStalls is imports for a test that cuts no link. Its gateways judge clusters by runTime.
func (at placement) importsWithoutStalls(t *testing.T, e httpExport) *httpImport {
	t.Helper()
	runTime.watch(t)
	configure := e.configure
	e.configure = func(c *gateway.Config) {
		gateway.SetEgressClock(c, runTime.now)
		gateway.SetNetworkTimeout(c, 30*time.Second)
		gateway.AwaitHandshakes(c)
		if configure != nil {
			configure(c)
		}
	}
	return at.imports(t, e)
}
