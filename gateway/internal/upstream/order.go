package upstream

import (
	"context"
	"iter"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
)

// Candidates yields one round's candidates, each with the context for reaching it. Those with a suspect path come
// later than the balancer has them, and those whose path is down come last: a path may change during the round.
// A cluster that has denied the client is left out.
func (s *Search) Candidates(ctx context.Context) iter.Seq2[context.Context, balance.Candidate] {
	return func(yield func(context.Context, balance.Candidate) bool) { s.each(ctx, yield) } // inlined, it allocates nothing
}

func (s *Search) each(ctx context.Context, yield func(context.Context, balance.Candidate) bool) {
	c := s.Connector
	var suspect, down []balance.Candidate
	var anyUp, relayed, cut bool // one whose path is up has been offered; one through a relay; one's path went down meanwhile
	offer := func(cand balance.Candidate) bool {
		anyUp, relayed = true, relayed || cand.Via != ""
		goOn := s.denials.has(cand.Cluster) || yield(ctx, cand)
		cut = cut || goOn && c.down(cand)
		return goOn
	}
	offerNewRelays := func() bool {
		if relayed || c.deps.PlanRelays == nil {
			return true
		}
		if cut { // the client may have heard of it before the planner
			cut = false
			c.deps.PlanRelays()
		}
		in := s.input()
		in.Takes = nil // asking would use up a held target's trial
		for _, cand := range balance.Order(in) {
			if cand.Via != "" && !offer(cand) {
				return false
			}
		}
		return true
	}
	offerSuspects := func() bool {
		for ; len(suspect) > 0; suspect = suspect[1:] {
			if c.down(suspect[0]) {
				down = append(down, suspect[0])
			} else if !offer(suspect[0]) {
				return false
			}
		}
		return true
	}
	for cand := range balance.Candidates(s.input()) {
		switch {
		case c.down(cand):
			down = append(down, cand)
		case !cand.LastResort && !s.Route.Affinity && c.suspect(cand):
			suspect = append(suspect, cand)
		case cand.LastResort && !offerSuspects():
			return
		default:
			if !offer(cand) {
				return
			}
		}
	}
	if !offerSuspects() || !offerNewRelays() || len(down) == 0 {
		return
	}
	// A lost region has many gateways. Once any other has refused, they get together as long as one dial
	// that loses its first segment.
	offerDown := func(ctx context.Context) bool {
		cand := down[0]
		down = down[1:]
		return (s.denials.has(cand.Cluster) || yield(ctx, cand)) && offerNewRelays()
	}
	for len(down) > 0 && !anyUp {
		if !offerDown(ctx) {
			return
		}
	}
	bounded, cancel := context.WithTimeoutCause(ctx, 2*c.cfg.FirstContact, errOnlyDownLeft)
	defer cancel()
	for len(down) > 0 {
		if !offerDown(bounded) {
			return
		}
	}
}

func (s *Search) input() balance.Input {
	in := s.Connector.evidence
	in.Self, in.Route, in.Peers, in.Client, in.Call = s.Table.Self, s.Route, s.Table.Peers, s.Client.Addr(), s.Kind
	if s.takes != nil {
		in.Takes = s.takes
	}
	return in
}

func (c *Connector) down(cand balance.Candidate) bool {
	path := c.Path(cand)
	return path != nil && path.State() == table.PathDown
}

func (c *Connector) suspect(cand balance.Candidate) bool {
	path := c.Path(cand)
	return path != nil && path.Suspect()
}
