package degraded

import (
	"cmp"
	"slices"
	"time"
)

// This file bounds what a call costs among thousands of pods. There nearly every call finds its target due for a review,
// and a comparison with all others would read all their calls.

// large is true if the targets are compared with a panel of others, and reviewed less often without news.
func (g *Group) large() bool { return g.Replicas && len(g.targets) > panelSize }

// enrol puts a target that is being called on the panel, in the place of its oldest member. A fixed or random sample
// might have no calls to show, where zones or affinity keep them to a few pods.
func (g *Group) enrol(t *Target) {
	if t.onPanel || t.removed || t.degraded() {
		return
	}
	if len(g.panel) < panelSize {
		g.panel = append(g.panel, t)
	} else {
		g.panel[g.oldest].onPanel = false
		g.panel[g.oldest], g.oldest = t, (g.oldest+1)%panelSize
	}
	t.onPanel = true
}

// routineEvery is the interval of the reviews that no call asks for.
func (g *Group) routineEvery() time.Duration {
	if !g.large() {
		return reviewEvery
	}
	return min(reviewEvery*time.Duration(len(g.targets))/panelSize, maxRoutineEvery)
}

// reviewCanWait is true for a trusted class of a large group whose newest calls are neither wrong nor slow.
func (c *class) reviewCanWait(now time.Duration) bool {
	g := c.group
	if !g.large() || c.state != Trusted || now-c.reviewed >= g.routineEvery() {
		return false
	}
	limit := min(minLimit, cmp.Or(g.rules.objectives.LatencyP99, minLimit))
	// Calls that have only just begun tell nothing, and do not count.
	served := 0
	for _, call := range slices.Backward(c.log.Calls) {
		switch waited, o := call.At(now); {
		case o == Void:
		case waited > limit, o != Served && o != pending:
			return false
		case o == Served:
			if served++; served == minBad {
				return true
			}
		}
	}
	return true
}
