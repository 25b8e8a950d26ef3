package degraded

import (
	"cmp"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded/internal/sample"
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
	return t.takes(now, turn, k, chance, true) && (trial || place >= t.class(!k.Write).part)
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

func (t *Target) degraded() bool {
	return t.refusals.degraded() || t.classes[0].degraded() || t.classes[1].degraded()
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

// end enters a sampled call's outcome.
func (s *series) end(entry *sample.Call, now time.Duration, o Outcome) {
	if entry.Idle && entry.Outcome == Void { // a goodbye does not make a call of a connection that was closed unused
		return
	}
	age := now - entry.Began - entry.Unused
	if entry.Idle {
		o = s.group.outcomeOfIdle(o, age)
		entry.Idle = o == Void
	} else if entry.Unused > defaultLimit && o == Served { // the server has waited for its client
		s.group.greets = false
	}
	if o == Abandoned && age-entry.Excused < Impatient {
		o = Canceled
	}
	replaces := o != Canceled && o != Declined && o != Void
	if entry.Outcome != o && (entry.Outcome == pending || replaces) {
		s.log.End(entry, now, o)
		s.countOutcome(now, o)
	}
}

func (s *series) countOutcome(now time.Duration, o Outcome) {
	g := s.group
	switch g.ended++; {
	case answers.Has(o):
		s.target.served = now
		g.noteAnswer()
	case o != Canceled && o != Declined && o != Void:
		g.served, g.missed, s.newFailure, s.target.failed = 0, true, true, now
	}
}
