package upstream

import (
	"context"
	"errors"
	"iter"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Candidates yields one round's candidates, each with the context for reaching it. Those with a suspect path come
// later than the balancer has them, and those whose path is down come last: a path may change during the round.
// A cluster that has denied the client is left out.
func (s *Search) Candidates(ctx context.Context) iter.Seq2[context.Context, balance.Candidate] {
	return func(yield func(context.Context, balance.Candidate) bool) { s.each(ctx, yield) } // inlined, it allocates nothing
}

// yieldFunc tries a candidate. It returns false to end the round, and so do the offer methods that call it.
type yieldFunc = func(context.Context, balance.Candidate) bool

// roundState is the progress of one pass over the candidates. The Search and the yieldFunc are passed beside it,
// because as fields they would escape to the heap.
type roundState struct {
	// suspect and down are the candidates that were postponed for the state of their path.
	suspect, down []balance.Candidate
	// offeredUp is true once a candidate whose path is up has been offered, and offeredRelay once one of those used a relay.
	offeredUp, offeredRelay bool
	// pathLost is true if a path went down during an attempt, and relays have not been planned since.
	pathLost bool
}

func (s *Search) each(ctx context.Context, yield yieldFunc) {
	var r roundState
	if s.offerInOrder(ctx, &r, yield) && s.offerNewRelays(ctx, &r, yield) {
		s.offerDown(ctx, &r, yield)
	}
}

// offerInOrder offers the balancer's candidates, except those whose path is down. Candidates with a suspect path come
// after the healthy ones, and before the last resorts.
func (s *Search) offerInOrder(ctx context.Context, r *roundState, yield yieldFunc) bool {
	for cand := range balance.Candidates(s.input()) {
		keepsItsPlace := cand.LastResort || s.Route.Affinity
		switch {
		case s.Connector.down(cand):
			r.down = append(r.down, cand)
		case !keepsItsPlace && s.Connector.suspect(cand):
			r.suspect = append(r.suspect, cand)
		default:
			if cand.LastResort && !s.offerSuspects(ctx, r, yield) {
				return false
			}
			if !s.offer(ctx, r, cand, yield) {
				return false
			}
		}
	}
	return s.offerSuspects(ctx, r, yield)
}

// offer yields a candidate unless its cluster has denied the client, and notes if its path is down afterwards.
func (s *Search) offer(ctx context.Context, r *roundState, cand balance.Candidate, yield yieldFunc) bool {
	r.offeredUp = true
	r.offeredRelay = r.offeredRelay || cand.Via != ""
	if !s.denials.has(cand.Cluster) && !yield(ctx, cand) {
		return false
	}
	r.pathLost = r.pathLost || s.Connector.down(cand)
	return true
}

// offerSuspects offers the candidates with a suspect path, and postpones again those whose path has gone down.
func (s *Search) offerSuspects(ctx context.Context, r *roundState, yield yieldFunc) bool {
	for _, cand := range r.suspect {
		if s.Connector.down(cand) {
			r.down = append(r.down, cand)
		} else if !s.offer(ctx, r, cand, yield) {
			return false
		}
	}
	r.suspect = r.suspect[:0]
	return true
}

// offerNewRelays offers the relays that were planned during the round, unless a relay has been offered already.
func (s *Search) offerNewRelays(ctx context.Context, r *roundState, yield yieldFunc) bool {
	planRelays := s.Connector.deps.PlanRelays
	if r.offeredRelay || planRelays == nil {
		return true
	}
	if r.pathLost { // this search may have noticed the loss before the planner
		r.pathLost = false
		planRelays()
	}
	in := s.input()
	in.Takes = nil // calling Takes would use up a held target's trial call
	for _, cand := range balance.Order(in) {
		if cand.Via != "" && !s.offer(ctx, r, cand, yield) {
			return false
		}
	}
	return true
}

// offerDown offers the candidates whose path is down, and looks for new relays after each.
//
// A lost region has many gateways. So once a candidate whose path is up has failed, the rest share one timeout, which
// is long enough for one dial that loses its first segment.
func (s *Search) offerDown(ctx context.Context, r *roundState, yield yieldFunc) {
	down := r.down
	if len(down) == 0 {
		return
	}
	try := func(attempt context.Context, cand balance.Candidate) bool {
		goOn := s.denials.has(cand.Cluster) || yield(attempt, cand)
		return goOn && s.offerNewRelays(ctx, r, yield) // the shared timeout does not apply to relays
	}
	for ; len(down) > 0 && !r.offeredUp; down = down[1:] {
		if !try(ctx, down[0]) {
			return
		}
	}
	bounded, cancel := context.WithTimeoutCause(ctx, 2*s.Connector.cfg.FirstContact, errOnlyDownLeft)
	defer cancel()
	for _, cand := range down {
		if !try(bounded, cand) {
			return
		}
	}
}

func (s *Search) input() balance.Input {
	in := s.Connector.evidence
	in.Self, in.Route, in.Peers, in.Client, in.Call = s.Table.Self, s.Route, s.Table.Peers, s.Client.Addr(), s.Kind
	if s.Session.Key != 0 && !s.Session.ByAddress {
		in.Session, in.Pinned = s.Session.Key, s.Session.Cluster(&s.Route)
	}
	if s.takes != nil {
		in.Takes = s.takes
	}
	return in
}

// NoteFailure notes who has made the latest try fail, and how. That counts only if the call ends so.
func (s *Search) NoteFailure(by table.Source, how table.Failure) { s.FailedBy, s.Failure = by, how }

// Blame is NoteFailure, and counts the try at a cluster. A caller that leaves fails no try.
func (s *Search) Blame(c federation.ClusterName, by table.Source, how table.Failure) {
	if s.NoteFailure(by, how); by != table.SourceCaller && s.Counter != nil {
		s.Counter.TryFailed(s.Table, c, s.Protocol, by, how)
	}
}

// BlameRefusal is Blame for a candidate that has not accepted. It ignores the refusals that are part of ordinary work,
// such as those of a gateway that stops.
func (s *Search) BlameRefusal(cand balance.Candidate, err error) {
	switch by := SourceOf(err); {
	case tunnel.AskAgain(err), tunnel.Leaving(err), errors.Is(err, httpproxy.ErrUnprocessed), errors.Is(err, context.Canceled), errors.Is(err, resilience.ErrBudget):
	case by == table.SourceRule: // another cluster may be allowed, or have capacity
		s.NoteFailure(by, failureOf(err))
	case by != table.SourceUnknown:
		s.Blame(cand.Cluster, by, failureOf(err))
	default:
		by, how := s.unaccepted(cand, err), table.Failure{}
		if by == table.SourcePod {
			if how = endpoint.FailureOf(err); errors.Is(err, errServiceSilent) {
				how.Kind = table.ErrorConnectTimeout
			}
		}
		s.Blame(cand.Cluster, by, how)
	}
}

// failureOf says what a refusal tells beyond its source.
func failureOf(err error) (f table.Failure) {
	switch nack, refused := errors.AsType[*tunnel.NackError](err); {
	case refused && nack.Reason == tunnel.Refused:
		f.Kind = table.ErrorNotExported
	case refused && nack.Reason == tunnel.Overloaded:
		f.Kind = table.ErrorPodLimit
	case refused:
		f.Kind, f.PodPort = nack.Dial, nack.PodPort
	case errors.Is(err, resilience.ErrFull):
		f.Kind = table.ErrorCircuitBreaker
	default:
		f = endpoint.FailureOf(err)
	}
	return f
}

// unaccepted says who is to blame for an attempt that has got neither an acceptance nor a refusal.
func (s *Search) unaccepted(cand balance.Candidate, err error) table.Source {
	c := s.Connector
	switch late := c.lateGateway(c.Path(cand), c.cfg.AttemptMin); {
	case errors.Is(err, tunnel.ErrPathDown):
		return table.SourceLink
	case late != table.SourceUnknown:
		return late
	case cand.Local, errors.Is(err, errServiceSilent):
		return table.SourcePod
	}
	return table.SourceLink
}

// BlameCut is Blame for an accepted try whose stream neither of its ends has ended. A suspicion fails no such try: it may
// be wrong, and it moves at once all that wait for their pods, however long they have.
func (s *Search) BlameCut(c federation.ClusterName, stream *tunnel.Stream) {
	switch cut := stream.Cut(); {
	case SourceOf(cut) == table.SourceRule:
		s.NoteFailure(table.SourceRule, table.Failure{})
	case errors.Is(cut, tunnel.ErrSuspect):
		s.NoteFailure(table.SourceLink, table.Failure{})
	default:
		s.Blame(c, table.SourceLink, table.Failure{})
	}
}
