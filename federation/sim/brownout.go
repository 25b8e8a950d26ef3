package sim

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

// The bounds count the calls that the table means for a cluster, so they also hold while it has a small share
// or none. A caller makes 20 calls a second.
const (
	// leaveCalls is how soon an ill cluster is left. From then on it gets only trials: strayCalls, and a tenth of its calls.
	leaveCalls, strayCalls = int(10 * time.Second / step), 10
	// A gateway trusts a cluster again for which no call was meant for forgottenAfter, and so must find the illness anew.
	forgottenAfter = 10 * time.Second
	// returnCalls is how soon after its last bad call a cluster gets all of its calls again.
	returnCalls = int(45 * time.Second / step)
	// comparedCalls, and one call in a hundred, may go elsewhere while all clusters are ill.
	// erringCalls are what one comparison moves that errs.
	comparedCalls, erringCalls = 20, 400
	// While all calls fail, a comparison costs nothing, and is repeated after repeatCalls.
	repeatCalls = int(5 * time.Second / step)
)

// checkCall judges where one call goes first. turns are the targets in the table's order.
func (w *World) checkCall(c *caller, version table.Version, turns []*callee, first *callee, now time.Duration) {
	meant := turns[0]
	if c.service == steady && (regionOf(c.cluster) == w.plan.denied || regionOf(first.cluster) == w.plan.denied) {
		w.fail("residency holds", "c%d sends %s to c%d, and the policy denies %s", c.cluster, servicePort(c.service), first.cluster, w.plan.denied)
	}
	if first != meant {
		w.checkMoved(c, version, meant, first)
	}
	meant.convalescent = max(0, meant.convalescent-1)
	switch ill := w.plan.illness; {
	case ill.cluster != everywhere:
		w.checkLeft(c, turns, first, now)
	case ill.strikes(meant.cluster, now) && c.service == steady: // the other service's refusals move calls
		w.checkEqual(c, first != meant)
	}
}

// checkMoved: a call leaves only a cluster that has lately spoilt one, and not for a drained cluster. While
// the table's ramp still gives that a share, it is a target like any other.
func (w *World) checkMoved(c *caller, version table.Version, meant, first *callee) {
	port := servicePort(c.service)
	if meant.convalescent == 0 {
		w.fail("traffic returns", "c%d sends %s to c%d instead of c%d, which has spoilt none of the last %d calls that were meant for it (state %d)",
			c.cluster, port, first.cluster, meant.cluster, returnCalls, meant.State())
	}
	if !w.lives(c.cluster) {
		return
	}
	t, name := w.clusters[c.cluster].seat.last(), clusterName(first.cluster)
	emptied := func(x routing.Candidate) bool { return x.Cluster == name && x.Share == 0 }
	if t.result.Table.Version == version && w.drained(t, name) && slices.ContainsFunc(t.result.Decisions[port].Candidates, emptied) {
		w.fail("drains hold", "c%d moves %s from c%d to c%d, which is drained", c.cluster, port, meant.cluster, first.cluster)
	}
}

// checkLeft: an ill cluster is left while an allowed one is well.
func (w *World) checkLeft(c *caller, turns []*callee, first *callee, now time.Duration) {
	ill := c.targets[w.plan.illness.cluster]
	// By default, the partial failures that a gateway meets from its start are its baseline.
	usual := c.service != steady && w.plan.illness.share < 1 && c.seenWell < leaveCalls/2
	if ill == nil || usual || !w.plan.illness.moves(c.service) {
		return
	}
	well := func(to *callee) bool {
		return to != ill && !to.lastResort && to.convalescent == 0 && w.ready(to.cluster, c.service)
	}
	switch {
	case !w.plan.illness.strikes(ill.cluster, now) || !slices.ContainsFunc(turns, well):
		ill.exposed, ill.stayed = 0, 0
	case turns[0] == ill:
		if now-ill.lastExposed > forgottenAfter {
			ill.exposed, ill.stayed = 0, 0
		}
		ill.lastExposed = now
		if ill.exposed++; ill.exposed > leaveCalls && first == ill {
			ill.stayed++
		}
		if due := ill.exposed - leaveCalls; ill.stayed > strayCalls+max(0, due)/10 {
			w.fail("ill is left", "c%d still sends %d of %d calls of %s to c%d, which is ill, after %d calls during which another was well (state %d)",
				c.cluster, ill.stayed, due, servicePort(c.service), ill.cluster, leaveCalls, ill.State())
		}
	}
}

// checkEqual: an illness that all clusters have moves only the calls that find that out. If it spoils calls at random,
// a comparison errs now and then, so all callers are judged together.
func (w *World) checkEqual(c *caller, moved bool) {
	of, allowed := &c.equal, comparedCalls*(1+c.equal.calls/repeatCalls)
	if w.plan.illness.share < 1 {
		of, allowed = &w.equal, erringCalls+comparedCalls*len(w.clusters)
	}
	if of.calls++; moved {
		of.moved++
	}
	if of.moved > allowed+of.calls/100 {
		w.fail("equally ill", "%d of %d calls of %s have moved, the last one c%d's, and all clusters are ill", of.moved, of.calls, servicePort(c.service), c.cluster)
	}
}

// moves counts calls while all clusters are ill.
type moves struct{ calls, moved int }
