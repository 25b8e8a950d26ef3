package upstream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Lag is how much the gateways on the way to a candidate may add to a call for want of CPU.
func (c *Connector) Lag(cand balance.Candidate) time.Duration { return c.lag(c.Path(cand)) }

// lag is Lag for a path; nil leads to this cluster.
func (c *Connector) lag(path *tunnel.Path) time.Duration {
	if path == nil {
		return c.deps.Room.Lag()
	}
	return c.deps.Room.Lag() + path.PeerLag()
}

// Lag is how much the gateways on the Conn's way may add to a call for want of CPU.
func (up *Conn) Lag(c *Connector) time.Duration { return c.lag(up.path) }

// Explain adds the cause to the peer's refusal of a pending Conn, if that is a gateway's lack of CPU.
func (up *Conn) Explain(err error) error {
	switch reason := NackReason(err); {
	case reason == tunnel.Full && up.path.PeerLag() > 0:
		return fmt.Errorf("%w: %w", resilience.ErrBacklog, err)
	case reason == tunnel.Expired && up.Lag(up.search.Connector) > up.lag:
		return fmt.Errorf("%w: %w", tunnel.ErrLagged, err)
	case reason == tunnel.Expired: // it came too late, which another round can mend
		return fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	return err
}

// After a wait of spillAfter at a busy peer, another cluster serves a call better. After one of burstEnds, the peer
// would refuse further calls, but only when it has spent most of its CPU time on reading them.
const spillAfter, burstEnds = 400 * time.Millisecond, time.Second

// noteBacklog takes the time that an acceptance has needed, and limits further attempts if the peer's queue is too long.
func (up *Conn) noteBacklog(took time.Duration) {
	if took += up.search.held; took < spillAfter || up.Attempt == nil || up.path.PeerLag() == 0 {
		return
	}
	if waited := took - up.path.RTT(); waited >= burstEnds || waited >= spillAfter && up.search.maySpill(up.path.View().Cluster) {
		up.Attempt.Delayed()
	}
}

// maySpill says whether another cluster can take the client.
func (s *Search) maySpill(busy federation.ClusterName) bool {
	return !s.Route.Affinity && s.anySound(func(cand balance.Candidate) bool { return cand.Cluster != busy && !cand.LastResort })
}

// begin enters an attempt at its target. If that is a busy peer with a backlog, the client waits for its turn.
func (s *Search) begin(ctx context.Context, cand balance.Candidate) (*resilience.Attempt, error) {
	target, call, path := s.target(cand.Cluster), s.CallAt(cand.Cluster), s.Connector.Path(cand)
	if s.held = 0; path == nil || path.PeerLag() == 0 {
		return target.Begin(call)
	}
	if target.Behind(path.RTT()) {
		if s.backlogged == cand.Cluster { // it has waited for another of the cluster's gateways
			return nil, resilience.ErrBacklog
		}
		return s.beginInTurn(ctx, cand, path.RTT())
	}
	a, err := target.Begin(call)
	if errors.Is(err, resilience.ErrPending) { // a fast gateway's queue reaches this limit before it refuses anything
		return nil, resilience.ErrBacklog
	}
	return a, err
}

// turnTimeout is as long as the peer would let the calls of a burst wait.
const turnTimeout = 10 * time.Second

var errLeftInTurn = errors.New("it closed its connection while it waited for a busy gateway")

func (s *Search) beginInTurn(ctx context.Context, cand balance.Candidate, roundTrip time.Duration) (*resilience.Attempt, error) {
	timeout, began := turnTimeout, time.Now()
	if s.maySpill(cand.Cluster) {
		timeout = spillAfter
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, resilience.ErrBacklog)
	defer cancel()
	return s.target(cand.Cluster).BeginInTurn(ctx, s.CallAt(cand.Cluster), roundTrip, func() error {
		s.held = time.Since(began)
		if isHTTP := s.Request.Version != 0; isHTTP && s.held >= burstEnds && s.Sender != nil && s.Sender.HalfClosed() {
			return &ClientGoneError{errLeftInTurn}
		}
		return nil
	})
}

// CountShed counts a client that has found no target, if the gateways of one were short of CPU.
func (s *Search) CountShed() {
	if s.backlogged != "" {
		s.Connector.deps.Recorder.ShedForCPU(s.Route.Port, s.backlogged)
	}
}
