// Package dialer makes the connections to one peer gateway.
//
// It owns how long a dial may take, how many may be under way, and how long to wait after one has
// failed. It leaves to gateway/tunnel/internal/pool when to dial.
//
// All methods may be called from any goroutine.
package dialer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

// ErrHung is wrapped by a dial that got a connection from the peer's host and no handshake from its
// gateway: the process hangs.
var ErrHung = errors.New("the host accepts the connection, but the gateway does not answer the handshake")

// TimeoutError is a dial that has taken too long.
type TimeoutError struct {
	After time.Duration
	// Silent says that a patient dial has ended because heartbeats no longer prove that the peer lives.
	Silent bool
}

func (e *TimeoutError) Error() string {
	return "no answer within " + e.After.Round(time.Millisecond).String()
}

const (
	// maxParallel bounds the handshakes with one peer gateway that are under way at once. They share
	// the processors of both ends: more of them would end later, not sooner, and the peer refuses a
	// source that begins too many. At a slow peer the bound sinks to minParallel.
	minParallel, maxParallel = 4, 64
	// MaxStretch is how many times its timeout a patient dial may take.
	MaxStretch = 4
	// failingAfter is how many dials in a row must fail before no new connection is expected.
	failingAfter = 2
	// roundTrips is how many a dial may take: one each for TCP and TLS, and two for a small first window or a lost segment.
	roundTrips = 4
	// MaxTimeout bounds a dial on the longest path.
	MaxTimeout = 15 * time.Second
)

// Config has the least timeout of TCP connect and TLS handshake together, and the bounds of the back-off.
type Config struct{ Timeout, BackoffMin, BackoffMax time.Duration }

// Deps are what a Dialer works with.
type Deps struct {
	// Connect connects and authenticates.
	Connect func(context.Context) (net.Conn, error)
	// Alive says whether heartbeats prove that the peer lives.
	Alive func() bool
	// RTT is the round-trip time to expect; 0 is unknown.
	RTT func() time.Duration
	// Now is a monotonic clock.
	Now func() time.Duration
}

// Dialer dials one peer gateway.
type Dialer struct {
	cfg  Config
	deps Deps

	mu       sync.Mutex
	parallel int
	failed   int // dials that have failed since the last one that did not
	rejected int // tunnels that have ended before the peer's HELLO since the last one that did not
}

// New returns a Dialer.
func New(cfg Config, deps Deps) *Dialer {
	return &Dialer{cfg: cfg, deps: deps, parallel: maxParallel / 2}
}

// timeout follows the path's round trip.
func (d *Dialer) timeout() time.Duration {
	return max(d.cfg.Timeout, min(roundTrips*d.deps.RTT(), MaxTimeout))
}

// Measure returns how long a dial takes that may take MaxTimeout. The connection is closed.
func (d *Dialer) Measure(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, MaxTimeout)
	defer cancel()
	began := d.deps.Now()
	conn, err := d.deps.Connect(ctx)
	if err != nil {
		return 0, err
	}
	_ = tcpinfo.Below(conn).Close()
	return d.deps.Now() - began, nil
}

// Dial makes one connection. A patient dial may take up to MaxStretch least timeouts while the peer lives:
// it is busy then, and a new dial would give it the same work again.
func (d *Dialer) Dial(ctx context.Context, patient bool) (net.Conn, error) {
	began := d.deps.Now()
	bounded, cancel := d.withTimeout(ctx, patient)
	defer cancel()
	conn, err := d.deps.Connect(bounded)
	if patient {
		d.pace(d.deps.Now()-began, err)
	}
	if err == nil || ctx.Err() == nil { // one that was called off says nothing
		d.count(err)
	}
	if cause := context.Cause(bounded); err != nil && cause != nil && errors.Is(err, bounded.Err()) {
		if errors.Is(err, ErrHung) {
			return nil, fmt.Errorf("%w: %w", ErrHung, cause)
		}
		return nil, cause
	}
	return conn, err
}

func (d *Dialer) withTimeout(ctx context.Context, patient bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	began := d.deps.Now()
	var mu sync.Mutex // guards timer
	var timer *time.Timer
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(d.timeout(), func() {
		mu.Lock()
		defer mu.Unlock()
		took, silent := d.deps.Now()-began, patient && !d.deps.Alive()
		if !patient || took >= MaxStretch*d.cfg.Timeout || silent {
			cancel(&TimeoutError{After: took, Silent: silent})
		} else if ctx.Err() == nil {
			timer.Reset(d.cfg.Timeout / 2)
		}
	})
	return ctx, func() { cancel(nil); timer.Stop() }
}

// pace allows one more dial at once after each that was fast, and fewer after a slow one.
func (d *Dialer) pace(took time.Duration, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case took > d.timeout()/2:
		d.parallel = max(minParallel, d.parallel-d.parallel/8)
	case err == nil:
		d.parallel = min(maxParallel, d.parallel+1)
	}
}

func (d *Dialer) count(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failed++; err == nil {
		d.failed = 0
	}
}

// Parallel is how many dials the peer bears at once.
func (d *Dialer) Parallel() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.parallel
}

// Failing says whether the latest dials have failed.
func (d *Dialer) Failing() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failed >= failingAfter
}

// Accepted notes that the peer keeps a tunnel.
func (d *Dialer) Accepted() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed, d.rejected = 0, 0
}

// Rejected notes a tunnel that has ended before the peer's HELLO: the peer has as many as it takes, or
// no longer trusts us, which TLS 1.3 tells after the handshake. It returns how long to pause, longer each time.
func (d *Dialer) Rejected() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.rejected++
	return d.Backoff(d.rejected)
}

// Backoff is the jittered wait after so many failures in a row.
func (d *Dialer) Backoff(failures int) time.Duration {
	return backoff.Backoff{Min: d.cfg.BackoffMin, Max: d.cfg.BackoffMax}.Delay(failures)
}
