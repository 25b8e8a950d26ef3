package degraded

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// suspect starts a comparison if the newest calls are worse than usual, and else learns from the older ones.
func (c *class) suspect(now time.Duration) {
	g := c.group
	if c.rest.review(now, c.calls); c.target.refusals.part == 1 || c.follow(now) {
		return
	}
	limit := c.reference().limit()
	c.strict = c.strict && c.rest.excused != nil
	onset, ill := c.sickened(now, limit, g.ills())
	if o := g.policy.Objectives; !ill && (o != federation.Objectives{} || !c.usual.confirmed) && c.rest.excused == nil {
		c.strict = true
		onset, ill = c.sickened(now, cmp.Or(o.LatencyP99, defaultLimit), failures|silence)
		c.strict = ill
	} else if ill {
		c.strict = false
	}
	if !ill {
		c.learn(max(c.probation(now), now-memory/2), now)
		return
	}
	c.learn(onset, now)
	// The calls of another cluster's comparison may be picked for being bad.
	compared := !c.own && slices.ContainsFunc(g.doubted, func(o *class) bool { return o.write == c.write && o.state == Suspected })
	if !g.policy.Off && !compared && g.mayDegrade(c.target) && (c.hasOthers() || len(g.targets) == 1) {
		c.doubt(now, onset, c.usual.limit())
	}
}

// reference is the baseline that the newest calls are tested against.
func (c *class) reference() *baseline {
	if c.rest.excused != nil {
		return c.rest.excused
	}
	return c.usual
}

// probation is when the newest calls begin that are not learned yet, so that an illness shows first. They are half as
// many as the baseline has.
func (c *class) probation(now time.Duration) time.Duration {
	calls, n := c.log.since(c.learned), min(max(int(c.reference().all)/2, habit), maxCalls/2)
	for i := len(calls) - 1; i >= 0; i-- {
		if _, o := calls[i].at(now); o != pending {
			if n--; n == 0 {
				return min(calls[i].began, now-stall)
			}
		}
	}
	return c.learned
}

// learn adds the calls before a time to the baseline, up to the first that still waits.
func (c *class) learn(until, now time.Duration) {
	for _, call := range c.log.since(c.learned) {
		waited, o := call.at(now)
		if call.began >= until || o == pending {
			return
		}
		if c.reference().add(waited, o); c.rest.harmless {
			c.usual.add(waited, o)
		}
		c.learned = call.began + 1
	}
}

// sickened looks for the moment from which on the calls have one of some signs clearly more often than before.
func (c *class) sickened(now, limit time.Duration, among signs) (onset time.Duration, ill bool) {
	n, least, span := c.norm(limit), float64(suspicious), stall
	if c.rest.excused != nil {
		n = c.rest.excused.norm(limit, suspicious)
	} else if !c.usual.known() {
		among &^= statuses
	}
	if c.group.Replicas { // a pod must be left before its cluster is
		least, span = few, stall/2
	}
	var bad [outcomes]float64
	var ended, aged float64
	strongest := float64(beyondDoubt)
	if !c.usual.known() && c.rest.excused == nil || c.group.Replicas {
		strongest = certain
	}
	test := func(o Outcome, began time.Duration, all, margin float64) {
		bad[o]++
		r, lasted := ratio{bad[o], all}, now-began >= span
		if r.bad < few || !lasted && (r.bad < least || o == pending) || helpful*r.share() < n.of[o].share() && r.bad < r.all || r.share() < n.of[o].share()+margin {
			return
		}
		proof := r.exceeds(n.of[o])
		if r.bad >= habit/2 && r.share() >= nearlyAll { // a young baseline must not absorb an outage
			proof *= 2
		}
		if proof >= strongest {
			strongest, onset, ill = proof, began, true
		}
	}
	slowMargin := minSlow
	if limit == c.group.policy.Objectives.LatencyP99 {
		slowMargin = minWrong
	}
	calls := c.log.since(c.learned)
	for i := len(calls) - 1; i >= 0; i-- {
		began := calls[i].began
		waited, o := calls[i].at(now)
		if o == Void {
			continue
		}
		if ended++; o != pending && among.has(o) {
			test(o, began, ended, minWrong)
		} else if o == pending && waited > min(limit, defaultLimit) {
			ended--
		}
		if now-began > limit { // a quick answer counts no sooner than a slow one could
			if aged++; waited > limit {
				test(pending, began, aged, slowMargin)
			}
		}
	}
	return onset, ill
}

// follow moves a class without a comparison if the other has moved, and its own calls are wrong too. A rare class would
// otherwise stay for long in a cluster that is down.
func (c *class) follow(now time.Duration) bool {
	s := c.sibling()
	if s.part < 1 || c.rest.veto.Cluster != "" || len(c.tried) > 0 {
		return false
	}
	var t tally
	onset := max(s.onset, c.learned)
	t.add(c.log.since(onset), now, s.limit)
	n, same := c.norm(s.limit), s.move.illness
	r := t.showing(same)
	if r.exceeds(n.showing(same)) < likely || r.share() < s.move.found.showing(same).share()/2 || t.showing(same&^slowness).bad == 0 && r.bad < few {
		return false
	}
	if c.state == Trusted {
		c.doubt(now, onset, max(s.limit, c.usual.limit()))
	}
	for _, o := range s.noBetter {
		c.noBetter = append(c.noBetter, o.sibling())
	}
	for _, o := range s.tried {
		c.tried = append(c.tried, o.sibling())
	}
	c.leave(now, same)
	return true
}
