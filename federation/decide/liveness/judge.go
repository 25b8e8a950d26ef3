package liveness

import (
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Held is a verdict as Judge keeps it from one round to the next.
type Held struct {
	Kind   federation.VerdictKind
	Reason string
	Cause  string
	Since  time.Duration // on the caller's monotonic clock
	RTT    time.Duration
	Jitter time.Duration
	Loss   float64
	Proof  time.Duration // age of the newest evidence
	Agree  int           // as in federation.Verdict
	Of     int

	fallen federation.VerdictKind // the dead verdict that it has not come back from; "" is none
	rose   time.Duration          // when it last came back; meaningless unless risen
	risen  bool

	leaves bool          // every gateway that answers is going
	left   time.Duration // since when; meaningless unless leaves
	absent bool          // some gateways do not answer
}

// Verdict is the value for readers at the moment now.
func (h Held) Verdict(now time.Duration) federation.Verdict {
	return federation.Verdict{
		Kind: h.Kind, Reason: h.Reason, Cause: h.Cause, Age: max(0, now-h.Since), ProofAge: h.Proof,
		RTT: h.RTT, Jitter: h.Jitter, Loss: h.Loss, Agree: h.Agree, Of: h.Of,
	}
}

// Judge concludes anew for every peer. prev keeps the age of verdicts that stand and
// what is known of flaps; now is the caller's monotonic clock.
func Judge(evidence map[federation.ClusterName]Evidence, prev map[federation.ClusterName]Held, now time.Duration) map[federation.ClusterName]Held {
	self := suspect(evidence)
	out := make(map[federation.ClusterName]Held, len(evidence))
	for name, e := range evidence {
		h := judge(e, self)
		if self.isolated && len(e.Paths) > 0 {
			h.Kind, h.Reason, h.Agree = federation.Unknown, ReasonSelfSuspected, 0
			h.Cause = fmt.Sprintf("all %d peers fell silent at once: this cluster suspects its own network", self.peers)
		}
		out[name] = follow(prev[name], h, now)
	}
	return out
}

// AsksOthers says whether a verdict on a peer with these paths looks at Evidence.Legs: all
// ways between 250 clusters are many, and most are good.
func AsksOthers(paths []table.PathReport) bool { return summarize(paths).state == table.PathDown }

// follow makes h the successor of old.
func follow(old, h Held, now time.Duration) Held {
	h.fallen, h.rose, h.risen = old.fallen, old.rose, old.risen
	if h.Kind == federation.Draining {
		h = h.leave(old, now)
	}
	switch {
	case h.Kind.Dead():
		h.fallen = h.Kind
	case h.Kind == federation.Unknown || old.fallen == "":
	case old.risen && now-old.rose < FlapPause:
		wait := FlapPause - (now - old.rose)
		h.Cause = fmt.Sprintf("%s, but it failed again soon after recovering: not trusted for another %s", h.Cause, round(wait+time.Second/2))
		h.Kind, h.Reason = old.fallen, ReasonFlapping
	default:
		h.fallen, h.rose, h.risen = "", now, true
	}
	h.Since = now
	if old.Kind == h.Kind {
		h.Since = old.Since
	}
	if h.RTT == 0 { // the last measured distance outlives the path
		h.RTT, h.Jitter, h.Loss = old.RTT, old.Jitter, old.Loss
	}
	return h
}

// leave keeps a peer as it was for LeavePause if some of its gateways may be coming back.
func (h Held) leave(old Held, now time.Duration) Held {
	h.leaves, h.left = true, now
	if old.leaves {
		h.left = old.left
	}
	if h.absent && old.Kind.Carries() && now-h.left < LeavePause {
		h.Kind, h.Reason = old.Kind, old.Reason
		h.Cause += "; its other gateways may be restarting"
	}
	return h
}
