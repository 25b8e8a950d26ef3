package upstream

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Split divides the time that a try on the Conn has taken. told is what the gateway that has picked the pod has measured.
// Without that, the link's part is the round trip of its heartbeats, and the pod's the remainder.
func (up *Conn) Split(c *Connector, took time.Duration, told httpproxy.Timing) (s telemetry.Split) {
	var rtt, peerLag time.Duration
	if up.path != nil {
		rtt, peerLag = up.path.RTT(), up.path.PeerLag()
	}
	rest := max(0, took-up.held-told.Gateway-told.Pod)
	// A gateway that is short of CPU leaves messages unread, which looks like a longer link.
	if lag := c.deps.Room.Lag() + peerLag; lag > 0 && rest > rtt {
		unread := min(rest-rtt, lag)
		s.Peer = time.Duration(float64(unread) * float64(peerLag) / float64(lag))
		s.Own, rest = unread-s.Peer, rest-unread
	}
	switch s.Peer += up.held; {
	case !told.Known:
		s.Link, s.Pod, s.Known = min(rest, rtt), max(0, rest-rtt), telemetry.PodUntold
		if up.Stream == nil {
			s.Known = telemetry.PodMeasured
		}
	case up.Stream == nil:
		s.Own, s.Pod, s.Known = s.Own+told.Gateway, told.Pod, telemetry.PodMeasured
	default:
		s.Peer, s.Link, s.Pod, s.Known = s.Peer+told.Gateway, rest, told.Pod, telemetry.PodMeasured
	}
	return s
}

// Silence says who has left a try on the Conn without an answer for so long, although a pod has accepted it.
func (up *Conn) Silence(c *Connector, waited time.Duration) table.Source {
	if up.mostlyHeld(waited) {
		return table.SourcePeer
	}
	if late := c.lateGateway(up.path, waited-up.held); late != table.SourceUnknown {
		return late
	}
	if p := up.path; p != nil && (p.Suspect() || p.State() != table.PathUp || waited < 2*p.RTT()) {
		return table.SourceLink
	}
	return table.SourcePod
}

// lateGateway names the gateway on a path whose lack of CPU explains half of a wait, if there is one.
func (c *Connector) lateGateway(path *tunnel.Path, waited time.Duration) table.Source {
	switch own, both := c.deps.Room.Lag(), c.lag(path); {
	case both == 0 || 2*both < waited:
		return table.SourceUnknown
	case 2*own >= both:
		return table.SourceGateway
	}
	return table.SourcePeer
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

// Reaches says whether nothing speaks against the way to a candidate, so that a wait there tells nothing of a link or a gateway.
func (c *Connector) Reaches(cand balance.Candidate, waited time.Duration) bool {
	return c.sound(c.Path(cand), waited) && (cand.Local || c.Path(cand) != nil)
}

// Sound is Reaches for the way of the Conn.
func (up *Conn) Sound(c *Connector, waited time.Duration) bool {
	return !up.mostlyHeld(waited) && c.sound(up.path, waited-up.held)
}

// mostlyHeld says whether more than half of a wait has passed here, before the attempt was sent to its busy peer.
func (up *Conn) mostlyHeld(waited time.Duration) bool { return 2*up.held > waited }

func (c *Connector) sound(p *tunnel.Path, waited time.Duration) bool {
	return c.lateGateway(p, waited) == table.SourceUnknown && (p == nil || !p.Suspect() && p.State() == table.PathUp)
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

// SourceOf says who has made a refusal, where the error alone tells that.
func SourceOf(err error) table.Source {
	_, forbidden := errors.AsType[*table.Forbidden](err)
	switch reason := NackReason(err); {
	case ClientGone(err):
		return table.SourceCaller
	case forbidden, Denied(err), errors.Is(err, ErrNoRoute), errors.Is(err, ErrShed), errors.Is(err, resilience.ErrFull), reason == tunnel.Refused, reason == tunnel.Overloaded:
		return table.SourceRule
	case errors.Is(err, ErrNoCapacity), errors.Is(err, ErrNoCPU), admission.Scarce(err):
		return table.SourceGateway
	case errors.Is(err, resilience.ErrBacklog), reason == tunnel.Full:
		return table.SourcePeer
	case reason == tunnel.NoEndpoint, errors.Is(err, endpoint.ErrNone):
		return table.SourcePod
	}
	return table.SourceUnknown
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
