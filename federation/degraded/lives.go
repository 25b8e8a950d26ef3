package degraded

import "time"

// A server that turns a login away answers it, so the call looks served. Only the connection's short life tells. Many
// services have nothing but short connections, so this stops a return, and never starts a move.

// lives counts a target's sampled connections, of which the bad ones have ended within shortLife.
type lives struct {
	// returned has those of the latest step of a return, and usual those of other times.
	usual, returned ratio
}

// livesAt is where a connection counts that begins or ends at a time.
func (t *Target) livesAt(now time.Duration) *ratio {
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
	if r.all++; r.all > float64(most) {
		*r = ratio{r.bad / 2, r.all / 2}
	}
}

// closedSoon stops the return to a target at which clearly fewer connections last than at the others.
func (t *Target) closedSoon(now time.Duration) {
	r := t.livesAt(now)
	if r.bad = min(r.bad+1, r.all); r != &t.lives.returned || t.refusals.state == Held {
		return
	}
	var there ratio
	for o := range t.class(false).others() {
		there = ratio{there.bad + o.target.lives.usual.bad, there.all + o.target.lives.usual.all}
	}
	expected, needed := max(there.share(), minWrong), float64(likely)
	if expected >= minSlow { // runs of short connections are then common
		needed = conclusive
	}
	if there.all > 0 && r.share() >= (1+expected)/2 && r.above(expected) >= needed {
		t.sendBack(now)
	}
}
