package degraded

import "time"

// A pool whose connections have all gone elsewhere makes no new call, so no trial would ever show its target's recovery.
// The caller then probes the target. A probe costs no client anything, but proves little: a server whose database hangs still
// reacts to it. So one connection returns first, as a trial.

// Recall says which of the connections that a target has lost should end now, so that their clients connect again.
type Recall uint8

// The values.
const (
	RecallNone Recall = iota
	// RecallOne asks for a trial.
	RecallOne
	RecallAll
)

// probes is what the probes of a target have shown.
type probes struct {
	// goodSince is when the run of good probes began, and latest when the last one ended.
	goodSince, latest time.Duration
	// invited is true if the next call is a trial, and invitedAt when one was last asked for.
	invited   bool
	invitedAt time.Duration
}

// Probed takes the result of a probe. The caller makes about one a second while the target has lost connections.
func (t *Target) Probed(now time.Duration, reacted bool) Recall {
	g, c, p := t.group, t.class(false), &t.probes
	reacted = reacted || t.served > now-g.cfg.Proof // some servers answer only real calls
	if !reacted || now-p.latest > noAnswer || p.latest == 0 {
		p.goodSince = now
	}
	if p.latest = now; !reacted {
		return RecallNone
	}
	g.active = now
	if r := &t.refusals; r.degraded() {
		if r.asked = now; now-max(p.goodSince, r.since) < r.proof {
			return RecallNone
		}
		r.latest, r.returned = 0, now
		r.enter(now, Trusted)
	}
	if c.state == Held {
		c.duration = min(c.duration, max(g.cfg.HoldMax/2, min(2*c.move.waited, g.cfg.HoldMax)))
	}
	if c.review(now); c.state == OnTrial && p.invitedAt < c.since {
		p.invited, p.invitedAt = true, now
		return RecallOne
	}
	if c.state != Trusted && c.state != Held && c.provenByProbes(now) {
		if c.degraded() {
			c.returned = now
		}
		c.trust(now)
	}
	if c.state == Trusted && now-p.goodSince >= g.cfg.Proof {
		return RecallAll
	}
	return RecallNone
}

// provenByProbes is true if probes and calls have been good for long enough, and there are too few calls to judge by or to need a ramp.
func (c *class) provenByProbes(now time.Duration) bool {
	p, proof := &c.target.probes, c.cfg.Proof
	if c.degraded() {
		proof = c.proof
	}
	here := c.here(max(c.since, now-proof-noAnswer), now)
	there, _ := c.there(now-c.cfg.Proof, now, maxCalls)
	clean := here.showing(c.group.triggers()).bad == 0 && here.open+here.by[pending] == 0
	return clean && there.all < minSample && now-max(p.goodSince, p.invitedAt, c.since) >= proof
}
