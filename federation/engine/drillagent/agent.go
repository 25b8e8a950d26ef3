// Package drillagent is one operator's part in the drills under way: it passes the coordinator's
// orders on to the local gateways, and cuts the operator off from a part of its own control plane.
//
// It leaves deciding to the coordinator (federation/decide/drill), and injecting to its Deps. An Agent is not
// safe for concurrent use.
//
// Invariants:
//  1. A fault is begun or extended only by a new heartbeat of the run's coordinator.
//  2. No cut lasts longer than its drill, whatever the coordinator says.
//  3. A run whose owner may not author here is not obeyed.
package drillagent

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

// Deps are the means to inject faults. Each may be nil; engine.Deps describes them.
type Deps struct {
	Order      func([]federation.Order)
	Sever      func(federation.ControlPlane, federation.Fault, time.Duration) bool
	SeverMeans func(federation.ControlPlane, federation.FaultKind) (federation.FaultMeans, error)
}

// Inputs is what a leader has read from the policy store.
type Inputs struct {
	Self      federation.ClusterName
	Members   map[federation.ClusterName]federation.Member
	Exports   map[federation.ServiceName][]federation.Export
	Runs      map[string]federation.DrillRun
	MayAuthor func(federation.ClusterName) bool
}

// Agent keeps the orders and cuts in force, by the drill's name.
type Agent struct {
	deps   Deps
	pulse  drill.Pulse
	orders map[string]order
	cuts   map[string]cut
	// strikes are the runs that cut a whole cluster or region off, or one service there.
	strikes map[string]strike
	// faults are the outcomes of the cuts, kept until their runs end: an operator that is cut off from the
	// policy store can report only afterwards.
	faults map[string]federation.FaultStatus
	// looks share the way to the gateways with the orders.
	looks []federation.Order
}

// order is one that the gateways hold, and when it expires.
type order struct {
	federation.Order
	until time.Duration
}

// New returns an agent that has seen no run.
func New(deps Deps) *Agent {
	return &Agent{deps: deps, orders: map[string]order{}, cuts: map[string]cut{}, strikes: map[string]strike{}, faults: map[string]federation.FaultStatus{}}
}

// Reset forgets everything, for an operator that no longer leads. What is in force expires by itself.
func (a *Agent) Reset() {
	a.pulse = drill.Pulse{}
	clear(a.orders)
	clear(a.cuts)
	clear(a.strikes)
	clear(a.faults)
}

// Involved says whether the gateways hold an order.
func (a *Agent) Involved() bool { return len(a.orders) > 0 }

// Update renews the gateways' orders at each heartbeat of a run's coordinator, and withdraws them as soon
// as the run has ended. now is the caller's monotonic clock.
func (a *Agent) Update(in Inputs, now time.Duration) {
	var alive []federation.DrillRun
	alive, a.pulse = a.pulse.Feel(in.Runs)
	// A coordinator with another list of authors may have begun a run that nobody may ask of us.
	alive = slices.DeleteFunc(alive, func(r federation.DrillRun) bool { return !in.MayAuthor(r.Owner) })
	a.updateCuts(in, alive, now)
	a.checkCuts(in)
	a.updateStrikes(in, alive, now)
	changed := a.keepMeasuring(now)
	for name, o := range a.orders {
		if !in.running(name, o.Run) || now >= o.until {
			delete(a.orders, name)
			changed = true
		}
	}
	for _, r := range alive {
		if o, concerned := drill.Orders(in.Self, r, in.Members); concerned {
			o.Inject = o.Inject && !a.cuts[r.Name].failed
			o.Cuts = drill.Spare(o.Cuts, r.DrillSpec.Target, in.Members, in.Exports)
			if o.Measure {
				o.Checks = drill.Checks(r.DrillSpec, in.Members, in.Exports)
			}
			a.orders[r.Name] = order{o, now + o.TTL}
			changed = true
		}
	}
	if changed {
		a.send(now)
	}
}

// Look passes the looks under way on to the gateways. Call it after Update, with the same time.
func (a *Agent) Look(looks []federation.Order, now time.Duration) {
	if !slices.EqualFunc(a.looks, looks, func(a, b federation.Order) bool { return a.Run == b.Run }) {
		a.looks = looks
		a.send(now)
	}
}

func (a *Agent) send(now time.Duration) {
	if a.deps.Order == nil {
		return
	}
	out := slices.Clone(a.looks)
	for _, name := range slices.Sorted(maps.Keys(a.orders)) {
		o := a.orders[name]
		o.TTL = o.until - now
		out = append(out, o.Order)
	}
	a.deps.Order(out)
}

func (in Inputs) running(name, run string) bool {
	newest := in.Runs[name]
	return newest.Run == run && newest.Phase.Active()
}

// keepMeasuring renews the orders that only measure while a drill cuts us off from the policy store: no
// heartbeat comes through then, and what our clients notice is the point of that drill.
func (a *Agent) keepMeasuring(now time.Duration) (renewed bool) {
	for name, c := range a.cuts {
		o, ordered := a.orders[name]
		if !ordered || o.Fault != (federation.Fault{}) || now >= c.until || o.until-now > drill.Holds/2 {
			continue
		}
		o.until = now + drill.Holds
		a.orders[name] = o
		renewed = true
	}
	return renewed
}
