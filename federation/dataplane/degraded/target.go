package degraded

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// State is how far a target is trusted; see the package's comment.
type State uint8

// The states.
const (
	Trusted State = iota
	Held
	OnTrial
	Shifting
	Suspected
)

// Turn is why a target is asked to take a call.
type Turn uint8

// The turns.
const (
	// Own is a call for which routing chose the target first.
	Own Turn = iota
	// Instead is a call that the targets before this one do not take.
	Instead
	// Fallback is a call that comes here only if it fails elsewhere, or if no target takes it. Asking changes nothing.
	Fallback
)

// Target is one of a Group's. All times are of one monotonic clock.
type Target struct {
	group            *Group
	name             string
	classes          [2]class // reads and writes
	refusals         refusals
	recall           recall
	lives            lives
	patience         patience
	bystanders       bystanders
	served           time.Duration // when the latest answer came
	failed           time.Duration // when the latest call failed
	firstCall        time.Duration // when the first call began
	onPanel, removed bool
}

func (t *Target) class(write bool) *class {
	if write {
		return &t.classes[1]
	}
	return &t.classes[0]
}

// Takes says whether the target takes a call. If not, it goes behind the targets that do. chance is a random
// number from [0, 1).
func (t *Target) Takes(now time.Duration, turn Turn, k Kind, chance float64) bool {
	return t.takes(now, turn, k, chance, false)
}

func (t *Target) takes(now time.Duration, turn Turn, k Kind, chance float64, session bool) bool {
	c, r := t.class(k.Write), &t.refusals
	switch {
	case turn == Fallback:
		return c.part < 0.5 && (r.part < 0.5 || c.exemption.applies(&c.evaluation))
	case !k.Write && t.takesRecalled(now):
		return true
	case !r.takes(now, chance):
		return c.exemption.takes(&c.evaluation, now)
	case r.state == OnTrial:
		return true
	}
	return c.takes(now, turn, k, (chance-r.part)/(1-r.part), session)
}

// TakesSession is Takes for a call of a user's session, whose place is a number from [0, 1) that never changes. A return reaches
// the sessions in the order of their places, so each moves once. Its reads and writes stay away together. Only trials and
// comparisons are left to chance: they would otherwise depend on a few users. The failures of one or two clients, as k tells
// them apart, send no other session elsewhere.
func (t *Target) TakesSession(now time.Duration, turn Turn, k Kind, chance, place float64) bool {
	c := t.class(k.Write)
	trial := c.state == OnTrial || t.refusals.state == OnTrial
	if !trial && c.state != Suspected {
		chance = place
	}
	takes := t.takes(now, turn, k, chance, true) && (trial || place >= t.class(!k.Write).part)
	return turn == Own && t.keepsBystander(now, k, place) || takes
}

// State is the target's state at the latest call: that of the class of which more has moved.
func (t *Target) State() State {
	worst := &t.refusals.hold
	for i := range t.classes {
		if c := &t.classes[i]; worst.state == Trusted || c.part > worst.part {
			worst = &c.hold
		}
	}
	return worst.state
}

// Differs says whether the target's reads are suspected or have moved only for statuses that are no failures, such as 404.
func (t *Target) Differs() bool {
	c := t.class(false)
	symptoms := c.comparison.symptoms
	if c.move != nil {
		symptoms = c.move.symptoms
	}
	return c.state != Trusted && !t.refusals.degraded() && symptoms != 0 && symptoms&(stepFailures|slowness) == 0
}

func (t *Target) degraded() bool {
	return t.refusals.degraded() || t.classes[0].degraded() || t.classes[1].degraded()
}

// HasWrites says whether the group has had writes, and this target is where they go. It is false for a target that calls are
// leaving, and for one that may get a call only to be compared with a suspected one.
func (t *Target) HasWrites() bool {
	suspected := func(o *Target) bool { return o.State() == Suspected }
	return t.group.written && !t.degraded() && (suspected(t) || !slices.ContainsFunc(t.group.targets, suspected))
}

// Holds counts the times that the target or a class of its calls was left, or held again after a trial.
func (t *Target) Holds() int { return t.refusals.total + t.classes[0].total + t.classes[1].total }

// FailedAgo is the time since the latest failed call; 0 if none has failed.
func (t *Target) FailedAgo(now time.Duration) time.Duration {
	if t.failed == 0 {
		return 0
	}
	return max(now-t.failed, time.Millisecond)
}

// Call is one call at one target. Its zero value is none.
type Call struct {
	class   *class
	began   time.Duration
	sampled bool
}

// Begin enters a call that is sent to the target.
func (t *Target) Begin(now time.Duration, k Kind) Call {
	g, c := t.group, t.class(k.Write)
	c.calls++
	if g.large() {
		g.enrol(t)
	}
	t.firstCall = cmp.Or(t.firstCall, now)
	g.called, g.active, g.sampled = now, now, min(g.sampled+1, sample.Burst)
	if g.writes -= g.writes / g.sampled; k.Write {
		g.writes, g.written = g.writes+1/g.sampled, true
	} else if g.writes < 1.0/sample.BaselineCalls { // denormal numbers are slow
		g.writes = 0
	}
	if !c.log.Admits(now) {
		return Call{class: c, began: now}
	}
	return Call{class: c, began: c.log.Add(sample.Call{Began: now, Kind: k}), sampled: true}
}

// Sampled says whether the call is in the sample. Of the others only Accepted and the outcome Refused matter.
func (c Call) Sampled() bool { return c.sampled }

// Accepted says that an endpoint has accepted the call, which ends a run of refusals.
func (c Call) Accepted() {
	if c.class != nil {
		c.class.target.refusals.accept()
	}
	if c.sampled && c.class.group.Connections {
		c.class.target.connected(c.began)
	}
}

// Excuse says that the gateways may have taken so much of the client's time, for want of CPU. That much is not held
// against the target, whether the answer is late or the client leaves. The largest value before the outcome counts.
func (c Call) Excuse(d time.Duration) {
	if !c.sampled {
		return
	}
	if entry := c.class.log.Find(c.began); entry != nil && entry.Outcome == pending {
		entry.Excused = max(entry.Excused, d)
	}
}

// End tells the outcome. It may be told again, as when an answer breaks off or comes after all; but Canceled, Declined
// and Void replace no other outcome, and an answer's time stays.
func (c Call) End(now time.Duration, o Outcome) {
	if c.class == nil || o >= outcomes {
		return
	}
	if entry := c.class.log.Find(c.began); c.sampled && entry != nil {
		c.class.end(entry, now, o)
	} else if c.sampled && answers.Has(o) { // a long poll may outlast its entry
		c.class.target.served = now
	}
	if o == Refused {
		c.class.target.failed = now
		c.class.target.refused(c.began, now)
	}
}

// AppendLatest appends those of the target's newest n reads and n writes that began after since, and that say something of it.
// It changes nothing.
func (t *Target) AppendLatest(to []Ended, n int, since, now time.Duration) []Ended {
	for i := range t.classes {
		calls := sample.Newest(t.classes[i].log.Since(since), n)
		for j := range calls {
			switch took, o := calls[j].At(now); {
			case calls[j].Outcome == Refused:
				to = append(to, Ended{Refused, took})
			case o != pending && o != Void && o != Declined && o != Canceled:
				to = append(to, Ended{o, took})
			}
		}
	}
	return to
}

// Traffic returns to a recovered target in steps. At each step, the target must serve as well as the targets that it takes calls from. The
// last steps yield few samples, so testing continues for a probation period. This applies whether routing or the gateway moved the calls.

// Returning starts t's probation period. Call it when routing shifts traffic back to t.
func (t *Target) Returning(now time.Duration) {
	for i := range t.classes {
		t.classes[i].detection.probationEnds = now + probation
	}
}

// refused takes the refusal of a call that began at a time.
func (t *Target) refused(began, now time.Duration) {
	r := &t.refusals
	r.costly = now-began > minLimit
	beforeHold := r.degraded() && began < r.since // such a call says nothing new
	if beforeHold || !r.refuse() || !t.group.mayDegrade(t) {
		return
	}
	if !r.degraded() {
		t.classes[0].exemption.active, t.classes[1].exemption.active = false, false
		r.asked, r.found = now, max(0.5, float64(bits.OnesCount64(r.latest&(1<<r.of.group.cfg.Streak-1)))/float64(r.of.group.cfg.Streak))
	}
	r.begin(now)
	for i := range t.classes {
		if c := &t.classes[i]; !c.degraded() {
			c.apply(now, decision{action: trust})
		}
	}
}

// returning is true from a target's first hold to the end of its probation.
func (t *Target) returning(now time.Duration) bool {
	return t.degraded() || t.recalls(now) || now < t.class(false).detection.probationEnds
}

// gaveUp ends a return in which clearly more clients give up than at the other targets, and than usual.
func (t *Target) gaveUp(opened, now time.Duration) {
	if !t.patience.gaveUp(opened) || !t.returning(now) || t.refusals.state == Held || t.group.rules.off {
		return
	}
	var there stat.Ratio
	for o := range t.class(false).others() {
		p := &o.target.patience
		there = there.Plus(p.usual).Plus(p.returned)
	}
	expected, needed := max(there.Share(), t.patience.usual.Share(), minWrong), float64(likely)
	switch {
	case expected >= minSlow:
		needed = conclusive
	case !t.degraded() && !t.recalls(now):
		needed = certain
	}
	// A client that gives up connects again, so at first they are at most half.
	if r := t.patience.returned; there.All > 0 && r.Share() >= expected+(1-expected)/4 && r.Above(expected) >= needed {
		t.holdAsRefusing(now)
	}
}

// livesAt returns the counter for a connection that opens or closes at now.
func (t *Target) livesAt(now time.Duration) *stat.Ratio {
	if t.degraded() || t.recalls(now) {
		return &t.lives.returned
	}
	return &t.lives.usual
}

func (t *Target) connected(now time.Duration) {
	r, most := t.livesAt(now), maxCalls
	if r == &t.lives.returned {
		most = few * minSample
	}
	*r = r.PlusOne(float64(most))
	t.patience.opened(now, t.returning(now))
}

// closedSoon counts a short-lived connection. It stops shifting traffic back to t if such connections are significantly more common at t
// than at the other targets.
func (t *Target) closedSoon(now time.Duration) {
	r := t.livesAt(now)
	if r.Bad = min(r.Bad+1, r.All); r != &t.lives.returned || t.refusals.state == Held {
		return
	}
	var there stat.Ratio
	for o := range t.class(false).others() {
		there = there.Plus(o.target.lives.usual)
	}
	expected, needed := max(there.Share(), minWrong), float64(likely)
	if expected >= minSlow { // runs of short connections are then common
		needed = conclusive
	}
	if there.All > 0 && r.Share() >= (1+expected)/2 && r.Above(expected) >= needed {
		t.sendBack(now)
	}
}

// Ended is a sampled call that has ended, or has waited so long that it counts as abandoned.
type Ended struct {
	Outcome Outcome
	Took    time.Duration
}

// A server that rejects a login still answers, so the only sign of failure is that the connection closes quickly. Many healthy services
// have only short connections, so this signal can stop traffic from returning, but never starts a failover.

// lives counts a target's sampled connections, of which the bad ones have ended within shortLife.
type lives struct {
	// returned counts connections during the latest step of shifting traffic back to the target. usual counts those at other times.
	usual, returned stat.Ratio
}
