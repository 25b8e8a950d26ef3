package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/sim/memnet"
)

// event is something that happens to the world at a moment.
type event struct {
	at time.Duration
	do func()
}

// timeline is the plan as events in their order.
func (w *World) timeline() []event {
	var out []event
	for _, f := range w.plan.Faults {
		undo := func() {}
		out = append(out, event{f.At, func() { undo = w.inject(f) }}, event{f.end(), func() { undo() }})
	}
	for _, c := range w.plan.Changes {
		out = append(out, event{c.at, func() { w.change(c) }})
	}
	if g := w.plan.Gone; g >= 0 {
		out = append(out, event{w.plan.faultsEnd() + step, func() { w.lose(g) }})
	}
	slices.SortStableFunc(out, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	return out
}

// inject begins a fault and returns what ends it. A fault that cannot be, such as the
// death of the dead, does nothing.
func (w *World) inject(f Fault) (undo func()) {
	switch f.Kind {
	case Split:
		return w.cut(f.Scope, [2]int{f.A, f.B}, [2]int{f.B, f.A})
	case OneWay:
		return w.cut(f.Scope, [2]int{f.A, f.B})
	case Island:
		network, store := w.cut(f.Scope, w.allWays(f.A)...), func() {}
		if f.Scope == Everything {
			store = w.store.cut(f.A)
		}
		return func() { network(); store() }
	case NoAPIServer:
		return w.loseAPIServer(f.A)
	case NoWrites:
		return w.loseWrites(f.A)
	case NoStore:
		return w.store.cut(f.A)
	case StoreDown:
		w.store.outages++
		return func() { w.store.outages-- }
	case Drained, DrainedFor:
		return w.drain(f)
	case Uplink:
		return w.cut(f.Scope, w.waysOut(regionOf(f.A))...)
	case Lost:
		return w.lose(f.A)
	case AuthorDies:
		return w.killAuthor(f)
	case NoOperator, NewLeader, TwoLeaders:
		return w.reign(f)
	case GatewayGone:
		return w.gateway(f.A, gatewayGone)
	case GatewayHung:
		return w.gateway(f.A, gatewayHung)
	case Slow:
		w.net.SetSlow(siteOf(f.A), f.Late)
		return func() { w.net.SetSlow(siteOf(f.A), 0) }
	case Lossy:
		w.net.SetLoss(f.Loss)
		return func() { w.net.SetLoss(0) }
	}
	panic("sim: unknown fault " + f.Kind)
}

func (w *World) allWays(of int) [][2]int {
	var out [][2]int
	for i := range w.plan.Clusters {
		if i != of {
			out = append(out, [2]int{of, i}, [2]int{i, of})
		}
	}
	return out
}

// waysOut are those between the clusters of a region and all others.
func (w *World) waysOut(of federation.Region) (out [][2]int) {
	for a := range w.plan.Clusters {
		for b := range w.plan.Clusters {
			if (regionOf(a) == of) != (regionOf(b) == of) {
				out = append(out, [2]int{a, b})
			}
		}
	}
	return out
}

func (w *World) cut(scope Scope, ways ...[2]int) (undo func()) {
	change := func(by int) {
		for _, ab := range ways {
			if scope != GossipOnly {
				w.tunnels.addCut(ab[0], ab[1], by)
			}
			if scope != DataOnly {
				w.cuts[ab] += by
				w.net.SetCut(siteOf(ab[0]), siteOf(ab[1]), w.cuts[ab] > 0)
			}
		}
	}
	change(1)
	return func() { change(-1) }
}

// lose takes a whole site away.
func (w *World) lose(i int) (undo func()) {
	c := w.clusters[i]
	if !w.lives(i) {
		return func() {}
	}
	c.lit, c.dark = false, w.now()
	var hosts []*memnet.Host
	for _, s := range append(c.olds, c.seat) {
		s.doomed.Store(true)
		hosts = append(hosts, s.host)
	}
	w.net.Darken(siteOf(i), hosts...)
	w.tunnels.setGateway(i, gatewayDark)
	for _, s := range append(c.olds, c.seat) {
		s.cancel()
	}
	return func() {
		c.lit = true
		w.net.Light(siteOf(i))
		w.tunnels.setGateway(i, gatewayUp)
		w.retire(c)
		w.begin(i)
	}
}

// retire keeps an ended or superseded reign until the end of the world.
func (w *World) retire(c *cluster) {
	if c.seat != nil {
		c.olds = append(c.olds, c.seat)
	}
	c.seat = nil
}

// reign changes who leads a cluster.
func (w *World) reign(f Fault) (undo func()) {
	c := w.clusters[f.A]
	if !w.lives(f.A) {
		return func() {}
	}
	old := c.seat
	w.retire(c)
	switch f.Kind {
	case NoOperator:
		w.net.Serve(siteOf(f.A), nil)
		old.doomed.Store(true)
		old.host.Kill()
		old.cancel()
		return func() {
			if c.lit && c.seat == nil {
				w.begin(f.A)
			}
		}
	case NewLeader:
		old.cancel()
	}
	w.begin(f.A)
	return old.cancel
}

func (w *World) gateway(i int, s gatewayState) (undo func()) {
	if w.tunnels.gateway(i) != gatewayUp {
		return func() {}
	}
	w.tunnels.setGateway(i, s)
	return func() {
		if w.tunnels.gateway(i) == s {
			w.tunnels.setGateway(i, gatewayUp)
		}
	}
}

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
