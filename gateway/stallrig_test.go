package gateway_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway"
)

// Clients, gateways and pods share this process. When it stalls for a second, healthy pods really do answer late, and
// their clients give up. A gateway rightly acts on that, and may then back off for minutes. Tests of outlier detection
// therefore time all three by a clock that stands still during a stall.

// While a test watches for stalls, the clock is read every stallTick. A gap counts for maxGap at most.
const stallTick, maxGap = 20 * time.Millisecond, 60 * time.Millisecond

// stallClock is real time without the stalls of this process.
type stallClock struct {
	mu       sync.Mutex
	watchers int
	read     time.Time
	elapsed  time.Duration
}

var runTime = stallClock{read: time.Now()}

func (c *stallClock) now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	gap := time.Since(c.read)
	if c.read = c.read.Add(gap); c.watchers > 0 {
		gap = min(gap, maxGap)
	}
	c.elapsed += gap
	return c.elapsed
}

func (c *stallClock) addWatchers(n int) {
	c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watchers += n
}

// watch leaves out stalls until the test ends.
func (c *stallClock) watch(t *testing.T) {
	c.addWatchers(1)
	began, reading := time.Now(), c.now()
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for tick := time.Tick(stallTick); t.Context().Err() == nil; <-tick {
			c.now()
		}
		c.addWatchers(-1)
	})
	t.Cleanup(func() {
		if ticking.Wait(); t.Failed() {
			took := time.Since(began)
			t.Logf("the process has stalled for %s of %s", took-(c.now()-reading), took)
		}
	})
}

// linger waits for d of runTime, or until ctx ends.
func linger(ctx context.Context, d time.Duration) {
	for end := runTime.now() + d; d > 0 && ctx.Err() == nil; d = end - runTime.now() {
		select {
		case <-ctx.Done():
		case <-time.After(d):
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
		if configure != nil {
			configure(c)
		}
	}
	return at.imports(t, e)
}
