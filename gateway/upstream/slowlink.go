package upstream

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Sender is a client, as far as the gateway can tell whether it still waits.
type Sender interface {
	// HalfClosed says whether the client has closed its sending side. It may have gone altogether.
	HalfClosed() bool
}

var errLeftWaiting = errors.New("it closed its connection while the link was silent")

// awaitsLink says whether the client waits for a candidate whose path is silent, because it has nowhere else to go.
// The link may only have become slow.
func (s *Search) awaitsLink(cand balance.Candidate, err error) bool {
	path := s.Connector.Path(cand)
	silent := errors.Is(err, ErrNoAnswer) || errors.Is(err, tunnel.ErrPathDown) || tunnel.SilentDial(err)
	if path == nil || !silent || s.Sender == nil {
		return false
	}
	left := path.Awaited(s.silenceTimeout())
	if left == 0 || s.anySound(func(balance.Candidate) bool { return true }) || s.Sender.HalfClosed() {
		return false
	}
	s.linkAwaited = time.Now().Add(left)
	delete(s.reached, cand.Cluster) // the wait is no retry, and needs no budget
	return true
}

// anySound says whether some wanted candidate that may take the client has a path that answers.
func (s *Search) anySound(wanted func(balance.Candidate) bool) bool {
	in := s.input()
	in.Takes = nil // asking would use up a held target's trial
	for cand := range balance.Candidates(in) {
		if c := s.Connector; wanted(cand) && !c.down(cand) && !c.suspect(cand) && !s.denials.has(cand.Cluster) {
			return true
		}
	}
	return false
}

// open is Path.OpenEarly. A client that has waited for a silent link does so only until its timeout. If it has left
// meanwhile, none of its bytes are sent: it may have repeated its call.
func (s *Search) open(ctx context.Context, path *tunnel.Path, o tunnel.Open, early func() []byte) (*tunnel.Stream, error) {
	waited := !s.linkAwaited.IsZero()
	if !waited && (s.Sender == nil || path.Awaited(s.silenceTimeout()) == 0 || s.Sender.HalfClosed()) {
		stream, _, err := path.OpenEarly(ctx, o, early)
		return stream, err
	}
	if waited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, s.linkAwaited, tunnel.ErrPathDown)
		defer cancel()
	}
	began, left := time.Now(), false
	stream, _, err := path.OpenEarly(ctx, o, func() []byte {
		if left = (waited || time.Since(began) >= slowLink) && s.Sender.HalfClosed(); left {
			return nil
		}
		return early()
	})
	if err == nil && left {
		stream.Abort()
		s.linkAwaited = time.Now() // so that no other candidate gets the client either
		return nil, &ClientGoneError{errLeftWaiting}
	}
	return stream, err
}

// slowLink is the round trip from which a second one is likely to cost a request its client.
const slowLink = 400 * time.Millisecond

// SoleAndSlow says whether a candidate's cluster is the route's only target, and answers over a slow link.
func (s *Search) SoleAndSlow(cand balance.Candidate) bool {
	if tiers := s.Route.Tiers; len(tiers) != 1 || len(tiers[0].Targets) != 1 {
		return false
	}
	path := s.Connector.Path(cand)
	return path != nil && path.RTT() >= slowLink && !path.Suspect()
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

// probeRegion probes a path whose answer is overdue, and all others to its region that the route has. If the
// region is lost, they become suspect together, and no client tries them one by one.
func (s *Search) probeRegion(path *tunnel.Path) {
	c := s.Connector
	if path == nil || !path.Question(c.answerFloor()) {
		return
	}
	region := s.Table.Peers[path.View().Cluster].Region
	for _, tier := range s.Route.Tiers {
		for _, target := range tier.Targets {
			peer := s.Table.Peers[target.Cluster]
			for _, gateway := range peer.Gateways {
				if sibling := c.deps.Paths.Path(tunnel.KeyOf(target.Cluster, gateway)); sibling != nil && peer.Region == region {
					sibling.Question(c.answerFloor())
				}
			}
		}
	}
}

// movable returns the client of the next stream if that may leave a suspect path, else nil. A client with
// affinity may not: its pod is behind every gateway of the cluster, and may be all that is slow.
func (s *Search) movable() tunnel.Movable {
	if s.link || s.Route.Affinity || s.Ahead && !s.Request.Repeatable && s.Read == nil {
		return nil
	}
	return (*movableSearch)(s)
}

// silenceTimeout is how long the next stream outlives a silent path. A UDP flow moves without harm, and an
// HTTP client replaces a connection of its own.
func (s *Search) silenceTimeout() time.Duration {
	if s.Route.Port.Protocol == federation.UDP || s.link {
		return 0
	}
	return cmp.Or(s.Route.SilenceTimeout, s.Connector.cfg.SilenceTimeout)
}

// movableSearch is a search whose client has sent nothing, or nothing that must not be sent twice.
type movableSearch Search

// Elsewhere implements tunnel.Movable.
func (m *movableSearch) Elsewhere() bool {
	s := (*Search)(m)
	if s.Read != nil && !s.Read.Movable() {
		return false
	}
	in := s.input()
	in.Takes = nil // asking would use up a held target's trial
	for cand := range balance.Candidates(in) {
		if s.Connector.deps.Rules.Forbids(new(s.Call(cand))) == nil {
			return !cand.LastResort && !s.Connector.suspect(cand)
		}
	}
	return false
}
