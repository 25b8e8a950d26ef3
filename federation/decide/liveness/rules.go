package liveness

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// suspicion is what all peers together say of ourselves.
type suspicion struct {
	isolated bool // every peer has fallen silent at once
	deaf     bool // no owner speaks any more
	peers    int  // those that we have a way to
	left     int  // clusters of which something is heard, ours among them
	// silences are how long nothing has been heard of each of the others.
	silences map[federation.ClusterName]time.Duration
}

// suspect looks at all peers: at least two must agree before we doubt ourselves. One without a
// gateway or a direct link has no tunnel that could fall silent, and only its owner's word can tell.
func suspect(evidence map[federation.ClusterName]Evidence) suspicion {
	s := suspicion{isolated: true, left: 1, silences: map[federation.ClusterName]time.Duration{}}
	heard, speak := 0, 0
	silence := time.Duration(math.MaxInt64) // since when all are silent
	for name, e := range evidence {
		heard, speak = heard+count(e.Owner.heard()), speak+count(e.Owner.speaks())
		if !e.probed() {
			s.left += count(e.Owner.speaks())
			continue
		}
		s.peers++
		paths := summarize(e.Paths)
		silence = min(silence, paths.silence)
		if paths.state == table.PathDown && !paths.hostsAnswer() && !e.Owner.spokeAfter(paths.silence) {
			s.silences[name] = paths.silence
			continue
		}
		s.isolated = false
		s.left += count(paths.state == table.PathUp || paths.hostsAnswer() || e.Owner.speaks())
	}
	for _, e := range evidence {
		if !e.probed() && e.Owner.spokeAfter(silence) {
			s.isolated = false
		}
	}
	s.isolated = s.isolated && s.peers >= 2
	s.deaf = heard >= 2 && speak == 0
	return s
}

// cutOff says whether a peer that has been silent for so long fell silent together with so many
// that it is as likely we who are cut off, with those that are left: as a region is whose uplink
// breaks. Who died long before is no sign of it.
func (s suspicion) cutOff(silence time.Duration) (together int, likely bool) {
	for _, other := range s.silences {
		together += count((other - silence).Abs() <= atOnce)
	}
	return together, together >= max(2, s.left)
}

// judge reads one peer's evidence by the truth table, flaps and our own isolation
// aside.
func judge(e Evidence, self suspicion) Held {
	paths := summarize(e.Paths)
	h := Held{RTT: paths.rtt, Jitter: paths.jitter, Loss: paths.loss, Proof: paths.silence, absent: paths.up < paths.total}
	switch paths.state {
	case table.PathUp:
		h.Kind, h.Reason, h.Cause = answering(e, paths, self.deaf)
	case table.PathDown:
		h.Kind, h.Reason, h.Cause = silent(e, paths, self)
		h.Agree = count(!e.BothDialOut) + len(e.others(paths.silence, self).dead)
	default:
		h.Kind = federation.Unknown
		h.Reason, h.Cause = unproved(e)
	}
	h.Of = max(1, e.Others)
	return h
}

func answering(e Evidence, paths summary, deaf bool) (federation.VerdictKind, string, string) {
	tunnels := fmt.Sprintf("tunnels answer (%d of %d)", paths.up, paths.total)
	switch {
	case paths.draining == paths.up:
		return federation.Draining, ReasonDraining, fmt.Sprintf("every gateway that answers is shutting down (%d of %d)", paths.up, paths.total)
	case e.Owner.APIServerLost && e.Owner.LeaseLost && !e.Owner.fellSilent():
		return federation.ControlPlaneDown, ReasonAPIServerLost, tunnels + ", but its operator says that its API server delays or refuses writes"
	case e.Owner.APIServerLost && !e.Owner.fellSilent():
		return federation.ControlPlaneDown, ReasonAPIServerLost, tunnels + ", but its operator says that its API server does not answer"
	case deaf && !e.Owner.speaks():
		return federation.Reachable, ReasonNobodySpeaks, tunnels + "; no gossip arrives from any cluster, so the fault is most likely in this one"
	case e.Owner.Leased && !e.Owner.speaks() && (e.Owner.heard() || e.Member == MemberDead):
		return federation.Reachable, ReasonGossipCut, tunnels + "; no gossip arrives from its operator, but it holds its lease in the policy store: most likely only gossip is cut"
	case e.Owner.fellSilent():
		return federation.ControlPlaneDown, ReasonOwnerSilent, fmt.Sprintf("%s, but its operator has sent no gossip for %s", tunnels, round(e.Owner.Age))
	case e.Member == MemberDead && !e.Owner.speaks():
		return federation.ControlPlaneDown, ReasonLeftGossip, tunnels + ", but its operator has left the gossip"
	}
	return federation.Reachable, ReasonAnswers, tunnels
}

func silent(e Evidence, paths summary, self suspicion) (federation.VerdictKind, string, string) {
	others := e.others(paths.silence, self)
	switch {
	case paths.refused == paths.total:
		return federation.GatewayDown, ReasonRefused, "its hosts refuse the connection: " + paths.cause
	case paths.refused+paths.hung == paths.total:
		return federation.GatewayDown, ReasonHung, "its hosts answer, its gateways do not: " + paths.cause
	case !self.deaf && !others.reached() && e.gone() && (e.Member == MemberDead || others.nobody()):
		if n, likely := self.cutOff(paths.silence); likely {
			return federation.LinkDown, ReasonWeMayBeCutOff, fmt.Sprintf(
				"%d clusters fell silent at once, and only %d remain, this one included: the remaining ones may be cut off: %s", n, self.left, paths.cause)
		}
		return federation.ClusterDown, ReasonNobodyReachesIt, "no tunnel answers and no other cluster hears it: " + paths.cause
	case paths.unheard: // as it was when the path went down: what has died since is above
		return federation.LinkDown, ReasonTheyDoNotHearUs, "one way only: its heartbeats still arrived here, but it does not receive ours: " + paths.cause
	case e.hearsUs():
		return federation.LinkDown, ReasonWeDoNotHearThem, "one way only: it reports that our heartbeats still arrived, but we do not receive its own: " + paths.cause
	case len(others.reach) > 0 && !e.BothDialOut:
		return federation.LinkDown, ReasonOthersReachIt, fmt.Sprintf("no tunnel of ours answers, %s still reaches it: %s", names(others.reach), paths.cause)
	case others.nobody() && e.Owner.spokeAfter(paths.silence):
		return federation.GatewayDown, ReasonNobodyReachesIt, "its operator still gossips, but no tunnel of any cluster answers: " + paths.cause
	case e.BothDialOut:
		return federation.LinkDown, ReasonBothDialOut, CauseBothDialOut
	}
	return federation.LinkDown, ReasonSilent, "no tunnel answers: " + paths.cause
}

func unproved(e Evidence) (reason, cause string) {
	switch {
	case e.Unregistered:
		return ReasonNoGateways, "it has registered no gateway"
	case len(e.Paths) == 0:
		return ReasonNoReport, "no gateway of this cluster has reported on it yet"
	}
	return ReasonNoProof, fmt.Sprintf("no tunnel has answered within %s", ProofMaxAge)
}

func names(cs []federation.ClusterName) string {
	out := make([]string, len(cs))
	for i, c := range cs {
		out[i] = string(c)
	}
	return strings.Join(out, ", ")
}

func round(d time.Duration) time.Duration { return d.Round(time.Second) }
