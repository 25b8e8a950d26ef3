// Package endpoint connects to one of a service's endpoints in our own cluster.
//
// It owns their order and how long each may take. It leaves to ingress and egress who is
// connected, what that counts for, and when nobody waits any more.
//
// Dial and Connect may be called from any goroutine.
//
// Invariants:
//  1. An endpoint that answers is reached however many others say nothing; each of those costs the
//     client Quick, and the client's own one under affinity AffinityTimeout.
//  2. One that is slow is reached within the patience, if no other one is faster.
//  3. A request for a pod reaches that pod or none.
package endpoint

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"os"
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Quick is longer than nearly every endpoint of one's own cluster takes to accept.
const Quick = 20 * time.Millisecond

// growth is how much longer those that were too slow get in the next round. Each gets a new SYN
// there, long before the kernel would repeat the first one.
const growth = 4

// ErrNone is the lack of endpoints.
var ErrNone = errors.New("no ready endpoint in our own cluster")

// Wait says for how long somebody waits for an endpoint.
type Wait struct {
	// Patience bounds one try of one endpoint.
	Patience time.Duration
	// Gone ends a try that takes longer than Quick when it is closed; nil never is.
	Gone <-chan struct{}
	// Over says after each try in vain whether it was the last one.
	Over func(error) bool
}

// Dial tries the endpoints from a random one on, the next one on refusal. Those that have said
// nothing are tried again with more patience after all others.
func Dial(ctx context.Context, endpoints []string, w Wait) (*socket.Conn, error) {
	return w.dial(ctx, endpoints, rand.IntN(max(1, len(endpoints)))) //nolint:gosec // spreads load
}

// DialFrom is Dial from the endpoint at start on.
func DialFrom(ctx context.Context, endpoints []string, start int, w Wait) (*socket.Conn, error) {
	return w.dial(ctx, endpoints, start)
}

// DialInOrder is Dial from the first endpoint on.
func DialInOrder(ctx context.Context, endpoints []string, w Wait) (*socket.Conn, error) {
	return w.dial(ctx, endpoints, 0)
}

// dial is Dial from the endpoint at start on.
func (w Wait) dial(ctx context.Context, endpoints []string, start int) (*socket.Conn, error) {
	last := ErrNone
	for patience := min(Quick, w.Patience); len(endpoints) > 0; patience = min(growth*patience, w.Patience) {
		var silent []string
		for i := range endpoints {
			at := endpoints[(start+i)%len(endpoints)]
			c, err := w.try(ctx, at, patience)
			if err == nil {
				return c, nil
			}
			if last = err; w.Over(err) {
				return nil, err
			}
			if os.IsTimeout(err) && patience < w.Patience {
				silent = append(silent, at)
			}
		}
		endpoints, start = silent, 0
	}
	return nil, last
}

// try dials once. Nobody watches a short try: that would cost more than it saves.
func (w Wait) try(ctx context.Context, address string, patience time.Duration) (*socket.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	if patience <= Quick || w.Gone == nil {
		return socket.Dial(ctx, to, patience)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	finished := make(chan struct{})
	defer close(finished)
	go func() {
		select {
		case <-w.Gone:
			cancel()
		case <-finished:
		}
	}()
	return socket.Dial(ctx, to, patience)
}
