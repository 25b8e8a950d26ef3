package upstream

import (
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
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

// Sound is Reaches for the way of the Conn.
func (up *Conn) Sound(c *Connector, waited time.Duration) bool {
	return !up.mostlyHeld(waited) && c.sound(up.path, waited-up.held)
}

// mostlyHeld says whether more than half of a wait has passed here, before the attempt was sent to its busy peer.
func (up *Conn) mostlyHeld(waited time.Duration) bool { return 2*up.held > waited }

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
