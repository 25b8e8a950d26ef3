package degraded

import (
	"slices"
	"time"
)

// A return is taken back without a comparison, so the failures of one user, whom every target might fail, are enough for that.
// The sessions that have returned would lose their logins. They stay for as long as only one or two other clients fail.

// bystanders are the sessions that stay with a target although a step of its return has been taken back.
type bystanders struct {
	active bool
	// from is the lowest place that had returned, and onset when the failures began.
	from  float64
	onset time.Duration
	// failing are the clients that have had symptoms since then.
	failing []uint32
}

// keepReturned is called before a return is taken back for failures that began at onset.
func (t *Target) keepReturned(onset time.Duration) {
	b, part := &t.bystanders, max(t.classes[0].part, t.classes[1].part)
	if b.active {
		b.from = min(b.from, part)
	} else {
		*b = bystanders{active: !t.group.Replicas, from: part, onset: onset}
	}
}

// keepsBystander says whether a session stays, whatever part of the calls has gone back.
func (t *Target) keepsBystander(now time.Duration, k Kind, place float64) bool {
	b := &t.bystanders
	if !b.active || t.refusals.degraded() {
		return false
	}
	for i := range t.classes {
		c, symptoms := &t.classes[i], stepFailures
		if c.move != nil {
			symptoms |= c.move.symptoms
		}
		b.failing = c.appendClients(b.failing, symptoms, b.onset, c.limit, now)
	}
	b.active = len(b.failing) < few
	return b.active && place >= b.from && !slices.Contains(b.failing, k.Client)
}
