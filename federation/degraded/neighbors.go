package degraded

import (
	"slices"
	"time"
)

// Neighbors are the clusters that have calls of their own, such as those of one tier. They often fall unhealthy together.
// Their own calls show that at no cost, and must not speak for the clusters behind them.

func (c *class) isNeighbor(now time.Duration) bool {
	return !c.group.Replicas && c.lastFirstChoice != 0 && now-c.lastFirstChoice < memory
}

// passOverNeighbors takes the neighbors that share the degradation out of the comparison, if any other cluster is left. A group
// may know all of its targets only after a call has gone elsewhere, so one is sent first. It says whether it has done either.
func (c *class) passOverNeighbors(now time.Duration, here *tally, symptoms signals, noHelp bool) bool {
	var alike []*class
	var theirs ratio
	ours, left := here.showing(symptoms), 0
	for o := range c.others() {
		if left++; !o.isNeighbor(now) {
			continue
		}
		var t tally
		t.add(o.log.since(c.onset), now, c.limit)
		if r := t.showing(symptoms); ours.exceeds(r) < likely {
			alike, theirs, left = append(alike, o), ratio{theirs.bad + r.bad, theirs.all + r.all}, left-1
		}
	}
	n := c.expectation(c.limit)
	shared := 2*theirs.share() >= ours.share() && theirs.exceeds(n.showing(symptoms)) >= likely
	switch p := &c.comparison; {
	case theirs.bad < 2 || !shared && !noHelp:
		return false
	case left > 0:
		c.excluded, p.diverted = append(c.excluded, alike...), 0
		return true
	case !p.begun:
		p.credit, p.pace = 1, 1
		return true
	}
	return false
}

// recallNeighbors lets the neighbors that have turned out to be well take the calls that have moved. One that
// has failed with those is not among them: it may be well only without them.
func (c *class) recallNeighbors(now time.Duration) {
	found := c.move.found.showing(c.move.symptoms)
	c.excluded = slices.DeleteFunc(c.excluded, func(o *class) bool {
		if o.state != Trusted || slices.Contains(c.tried, o) {
			return false
		}
		var t tally
		t.add(o.log.since(max(c.move.left, o.since)), now, c.limit)
		r := t.showing(c.move.symptoms)
		return found.exceeds(r) >= certain && 2*r.share() < found.share()
	})
}
