package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// A pool whose connections have all gone elsewhere makes no new call, so nothing would ever show its target's recovery.
// The caller therefore recalls them: it ends one, then two, then four, for as long as their successors fare well here.
// A probe comes first. It costs no client anything, but proves little: a database that turns every login away reacts to it.

// recall is the return of a target's displaced connections.
type recall struct {
	reviewed time.Duration
	// holds is the target's count of holds at that time. A further one is a step that has failed.
	holds int

	// reacted is true once a probe has shown that a trial may be worth a working connection.
	reacted bool
	// handshakes counts the probes that a pod has accepted.
	handshakes           int
	nextProbe, probeWait time.Duration

	// The step has size connections, of which taken have ended: the first at began, and the latest at last. No other may before next.
	size, taken       int
	began, last, next time.Duration
	// invited is how many of the next calls come here in spite of any hold, and arrived is when the latest one did.
	invited int
	arrived time.Duration
}

// ReviewRecall says whether a displaced connection should end at its next pause, and whether the target should be probed
// now. The caller asks about once a second while the target has lost connections.
func (t *Target) ReviewRecall(now time.Duration) (due, probe bool) {
	p, c, r := &t.recall, t.class(false), &t.refusals
	if !t.recalls(now) {
		*p = recall{size: 1, holds: t.Holds()}
	}
	p.reviewed, t.group.active = now, now
	if r.degraded() {
		r.review(now)
	}
	if c.review(now); t.Holds() != p.holds {
		p.holds = t.Holds()
		p.retry(now)
	}
	if c.state == Held || r.state == Held {
		return false, false
	}
	// Some servers answer only real calls.
	if !p.reacted && (p.handshakes >= maxHandshakes || t.served > 0 && now-t.served < memory/2 && t.served > max(c.onset, p.last)) {
		t.NoteProbe(now, false, true)
	}
	if !p.reacted {
		return false, now >= p.nextProbe
	}
	if p.taken >= p.size {
		t.judgeRecall(now)
	}
	return t.mayRecall(now), false
}

// recalls is true while the target has displaced connections.
func (t *Target) recalls(now time.Duration) bool {
	return t.recall.reviewed != 0 && now-t.recall.reviewed < noAnswer
}

// NoteProbe takes the result of a probe: whether a pod has accepted it, and has then answered or closed it.
func (t *Target) NoteProbe(now time.Duration, accepted, reacted bool) {
	p := &t.recall
	if accepted {
		p.handshakes++
	}
	p.probeWait = min(max(2*p.probeWait, t.group.cfg.HoldMin), t.group.cfg.HoldMax)
	p.nextProbe, p.reacted = now+p.probeWait, reacted
	if !t.degraded() { // a hold has its own dwell, after the trial
		p.next = max(p.next, now+t.group.rules.dwell)
	}
}

func (t *Target) mayRecall(now time.Duration) bool {
	p := &t.recall
	return p.reacted && p.taken < p.size && now >= p.next && t.Holds() == p.holds
}

// TakeRecall says whether a displaced connection, which is in a pause, ends now.
func (t *Target) TakeRecall(now time.Duration) bool {
	p := &t.recall
	if !t.mayRecall(now) {
		return false
	}
	if p.taken++; p.taken == 1 {
		p.began, t.lives.returned = now, stat.Ratio{}
	}
	p.invited++
	t.Returning(now)
	p.last, p.next = now, max(p.next, now-Impatient)+min(recallEvery, maxRecallStep/time.Duration(p.size))
	return true
}

// takesRecalled says whether a call comes here because it may replace a recalled connection.
func (t *Target) takesRecalled(now time.Duration) bool {
	p := &t.recall
	if p.invited == 0 || !t.recalls(now) || t.Holds() != p.holds {
		return false
	}
	p.invited, p.arrived = p.invited-1, now
	return true
}

// retry begins again with a single connection, at a time.
func (p *recall) retry(at time.Duration) {
	p.size, p.taken, p.invited, p.reacted, p.next = 1, 0, 0, false, at
}

// judgeRecall begins the next step once the connections of this one have had the time to fail.
func (t *Target) judgeRecall(now time.Duration) {
	p, c, g := &t.recall, t.class(false), t.group
	var here sample.Tally
	here.Add(c.log.Between(p.began, max(p.began, now-shortLife)), now, defaultLimit)
	n, waited := c.expectation(defaultLimit), now-max(p.last, p.arrived)
	switch answered := here.Showing(answers).Bad > 0; {
	case waited <= max(shortLife, g.rules.ramp/minBad), here.By[pending] > 0 && waited <= noAnswer:
	case n.Unusual(&here, unserved|1<<Declined, likely) != 0:
		t.sendBack(now)
	case !answered: // its client may connect through another gateway, or not at all
		if waited >= loneRecall {
			p.size, p.taken, p.invited = 1, 0, 0
		}
	case t.endHolds(now):
		p.size, p.taken, p.invited = 2*p.size, 0, 0
	}
}

// endHolds trusts a target whose trial has lasted, if there are too few calls to judge by or to need a ramp. It says whether the target is trusted.
func (t *Target) endHolds(now time.Duration) bool {
	c, r, lasted := t.class(false), &t.refusals, now-t.recall.began
	if there, _ := c.there(now-t.group.cfg.Proof, now, maxCalls); there.All < minSample {
		if r.state == OnTrial && lasted >= r.proof {
			r.latest, r.returned = 0, now
			r.enter(now, Trusted)
			t.Returning(now)
		}
		if c.state == OnTrial && lasted >= c.proof {
			c.returned = now
			c.apply(now, decision{action: trust})
			t.Returning(now)
		}
		if c.state == Suspected && now-c.since >= t.group.cfg.Proof {
			c.apply(now, decision{action: trust})
		}
	}
	return t.State() == Trusted
}

// sendBack stops the recall, and holds the target as if it had refused. A trusted target that has many calls beside the
// recalled ones is not held: one displaced connection must not start a move of all others.
func (t *Target) sendBack(now time.Duration) {
	p := &t.recall
	mostlyRecalled := p.taken > 0 && t.lives.returned.All <= float64(2*p.size+few)
	if t.lives.returned = (stat.Ratio{}); t.group.rules.off || !t.degraded() && !mostlyRecalled {
		p.retry(now + t.group.cfg.HoldMax)
		return
	}
	t.holdAsRefusing(now)
}

// holdAsRefusing holds the whole target, without a comparison.
func (t *Target) holdAsRefusing(now time.Duration) {
	r := &t.refusals
	r.asked, r.found, r.accepted = now, 1, 0
	r.begin(now)
}
