package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// hold takes an ejected target through Held and OnTrial, and back by a ramp. Its owner judges the trials.
type hold struct {
	of    *Target
	state State
	since time.Duration // when the state began
	// part of the calls goes elsewhere.
	part float64
	// duration is how long it is Held, and proof how long trials must be good.
	duration, proof time.Duration
	trial           time.Duration // when the next one may go
	returned        time.Duration // when the latest ramp began; 0 is never
	descent         descent
	// total counts the times that it was held.
	total int
}

// descent is the course of a ramp: from a moment on a part falls, at the speed at which all calls would take a time.
type descent struct {
	part       float64
	from, time time.Duration
}

// partAt is the part that still goes elsewhere. The ramp has ended when that is no longer positive.
func (d descent) partAt(now time.Duration) float64 {
	return d.part - float64(max(now-d.from, 0))/float64(d.time)
}

func (h *hold) degraded() bool { return h.state != Trusted && h.state != Suspected }

func (h *hold) enter(now time.Duration, s State) {
	was := h.of.degraded()
	if h.state, h.since = s, now; !h.degraded() {
		h.part = 0
	}
	switch t := h.of; {
	case t.removed || t.degraded() == was:
	case was:
		t.group.degraded--
		t.bystanders = bystanders{}
	default:
		t.group.degraded++
	}
}

// begin sends all calls elsewhere. A failed trial doubles the hold, and a degradation that returns needs a longer proof.
func (h *hold) begin(now time.Duration) {
	switch {
	case h.state == OnTrial:
		h.duration = min(2*h.duration, h.of.group.cfg.HoldMax)
	case h.returned != 0 && now-h.returned < memory/2+h.proof:
		h.duration, h.proof = h.of.group.cfg.HoldMin, max(h.proof, min(relapseFactor*h.proof, memory))
	default:
		h.duration, h.proof = h.of.group.cfg.HoldMin, h.of.group.rules.dwell
	}
	h.total++
	h.of.lives.returned, h.of.patience.since = stat.Ratio{}, 0
	h.part, h.returned = 1, 0
	h.enter(now, Held)
}

// awaitTrials starts the trials when the hold is over.
func (h *hold) awaitTrials(now time.Duration) {
	if h.state == Held && now-h.since >= h.duration {
		h.enter(now, OnTrial)
	}
}

func (h *hold) startRamp(now time.Duration) {
	h.part, h.returned = 1-rampStep, now
	h.descent = descent{h.part, now, h.of.group.rules.ramp}
	h.enter(now, Shifting)
}

// admits says whether a call stays. Trials come at irregular intervals, or a target that flaps in step with them would pass.
func (h *hold) admits(now time.Duration, chance float64) bool {
	if h.state != OnTrial || now < h.trial {
		return chance >= h.part
	}
	h.trial = now + time.Duration((0.5+chance)*float64(h.of.group.cfg.TrialEvery))
	return true
}
