package liveness

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Membership is what gossip says of a member.
type Membership string

// The states of membership.
const (
	MemberAlive   Membership = "Alive"
	MemberSuspect Membership = "Suspect"
	MemberDead    Membership = "Dead"
	MemberUnknown Membership = "Unknown"
)

const (
	// ProofMaxAge is how old the last answer of a tunnel may be for its path to count as
	// up. Idle paths beat once a second and are given up after three; a report comes
	// once a second.
	ProofMaxAge = 6 * time.Second
	// StatementMaxAge is how old an owner's newest statement may be for its control
	// plane to count as alive. Owners renew every second; three losses in a row and
	// one crossing fit.
	StatementMaxAge = 5 * time.Second
	// dyingMaxAge takes its place for a peer that gossip counts as dead, and that of reachMaxAge for
	// the word of one that has fallen silent to us as well: two heartbeats are missing then.
	dyingMaxAge = 2500 * time.Millisecond
	// HintMaxAge is how old another cluster's word on a third one may be to count.
	HintMaxAge = 10 * time.Second
	// reachMaxAge is the same for the word that a third one is reached, which counts against
	// its death. Its author is heard each second, and had an answer at most 3 s before; what is
	// older may well be the last word of one who has died as well.
	reachMaxAge = 5 * time.Second
	// reachLag is how long others may take to notice that a third one is silent: idle paths
	// are given up after three seconds, and that is told within one.
	reachLag = 5 * time.Second
	// FlapPause is the least time between two returns of a peer that falls in between.
	FlapPause = 30 * time.Second
	// LeavePause is how long a peer counts as before when all its gateways that answer are
	// going while others do not answer: these are most likely on their way back, as in a
	// rolling restart, and are dialled every 2 s. Those that go take clients meanwhile.
	LeavePause = 3 * time.Second
	// atOnce is how far apart the silences of peers may be that fell silent at once: paths beat
	// at their own times, and a gateway that begins anew has lost count.
	atOnce = 10 * time.Second
	// since is how much later than our tunnels' last answer a statement must have been
	// made to show that its owner outlived them.
	since = 2 * time.Second
)

// The reasons of verdicts; see the package's truth table.
const (
	ReasonSelfSuspected   = "SelfSuspected"
	ReasonFlapping        = "Flapping"
	ReasonDraining        = "Draining"
	ReasonAPIServerLost   = "APIServerLost"
	ReasonNobodySpeaks    = "NobodySpeaks"
	ReasonGossipCut       = "GossipCut"
	ReasonOwnerSilent     = "OwnerSilent"
	ReasonLeftGossip      = "LeftGossip"
	ReasonAnswers         = "Answers"
	ReasonRefused         = "Refused"
	ReasonHung            = "Hung"
	ReasonTheyDoNotHearUs = "TheyDoNotHearUs"
	ReasonWeDoNotHearThem = "WeDoNotHearThem"
	ReasonOthersReachIt   = "OthersReachIt"
	ReasonNobodyReachesIt = "NobodyReachesIt"
	ReasonWeMayBeCutOff   = "WeMayBeCutOff"
	ReasonBothDialOut     = "BothDialOut"
	ReasonSilent          = "Silent"
	ReasonNoGateways      = "NoGateways"
	ReasonNoReport        = "NoReport"
	ReasonNoProof         = "NoProof"
)

// CauseBothDialOut is the cause of a verdict with ReasonBothDialOut.
const CauseBothDialOut = "both clusters only dial out, so they have no direct link"

// Faulty says whether a verdict shows that something has failed. A link that cannot exist is down, and is no fault.
func Faulty(v federation.Verdict) bool { return v.Kind.Dead() && v.Reason != ReasonBothDialOut }

// Evidence is what is known of one peer cluster at one moment. All ages are on the
// caller's monotonic clock.
type Evidence struct {
	// Paths are the reports of our connected gateways, each with the age of the
	// report added to its silence.
	Paths []table.PathReport
	// Member is gossip's view.
	Member Membership
	// Owner is what the peer's own control plane says.
	Owner Owner
	// Unregistered: its registration in the policy store names no gateway.
	Unregistered bool
	// BothDialOut says that neither the peer nor our cluster accepts connections. Paths are then always down, and prove nothing.
	BothDialOut bool
	// Legs are hints: what other clusters say of their ways to the peer, and what the
	// peer says of its way to us (Leg.To is Self then).
	Legs []federation.Leg
	// Self is our own cluster.
	Self federation.ClusterName
	// Others is how many clusters can have a link to the peer, ours included; 0 is read
	// as 1.
	Others int
}

// Owner is the peer's own word.
type Owner struct {
	// Age is that of its newest statement; negative if none was ever heard.
	Age time.Duration
	// Slack is how much longer than a second owners take between two renewals, as in large
	// federations. It is added to how old their statements, and their word on reach, may be.
	Slack time.Duration
	// APIServerLost: its leader says that its API server does not answer. The leader
	// lives, and keeps seat and feed.
	APIServerLost bool
	// LeaseLost narrows APIServerLost to writes.
	LeaseLost bool
	// Leased: its lease in the policy store stands, and we are connected to the store. A leader
	// that dies takes it along within 10 s.
	Leased bool
}

func (o Owner) heard() bool  { return o.Age >= 0 }
func (o Owner) speaks() bool { return o.heard() && o.Age <= StatementMaxAge+o.Slack }

// fellSilent: what it said last of its own state may have outlived it.
func (o Owner) fellSilent() bool { return o.heard() && !o.speaks() && !o.Leased }

// probed says whether our gateways have a path to the peer that could answer.
func (e Evidence) probed() bool { return len(e.Paths) > 0 && !e.BothDialOut }

// gone says whether the peer's control plane is silent for long enough to help to prove its death.
func (e Evidence) gone() bool {
	if e.Member == MemberDead {
		return e.Owner.Age > dyingMaxAge+e.Owner.Slack || !e.Owner.heard()
	}
	return !e.Owner.speaks()
}

// spokeAfter says whether the newest statement is younger than a silence.
func (o Owner) spokeAfter(silence time.Duration) bool { return o.speaks() && o.Age+since < silence }

// hints are what other clusters say of the peer.
type hints struct {
	reach []federation.ClusterName // have had an answer from it after our last one
	dead  []federation.ClusterName // get none
	late  bool                     // some reached it, and may not have noticed yet that it is silent
}

// nobody says whether all others that can tell get no answer.
func (h hints) nobody() bool { return len(h.dead) > 0 && !h.reached() }

// reached says whether another cluster may reach it.
func (h hints) reached() bool { return h.late || len(h.reach) > 0 }

// others sums up the hints that are young enough, on a peer that has been silent to us for so long.
func (e Evidence) others(silence time.Duration, self suspicion) (h hints) {
	for _, l := range e.Legs {
		_, dying := self.silences[l.From]
		switch {
		case l.To == e.Self || l.Age > HintMaxAge:
		case l.Down:
			h.dead = append(h.dead, l.From)
		case !l.Up || l.Age > reachMaxAge+e.Owner.Slack || dying && l.Age > dyingMaxAge:
		case l.Age+reachLag < silence:
			h.reach = append(h.reach, l.From)
		default:
			h.late = true
		}
	}
	return h
}

// hearsUs says whether the peer itself tells that ours went on reaching it.
func (e Evidence) hearsUs() bool {
	for _, l := range e.Legs {
		if l.To == e.Self && l.Unheard && l.Down && l.Age <= HintMaxAge {
			return true
		}
	}
	return false
}
