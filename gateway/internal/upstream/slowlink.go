package upstream

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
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
