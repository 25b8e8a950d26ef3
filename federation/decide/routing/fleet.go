package routing

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Fleet is what one operator knows, from which it predicts what the others decide.
type Fleet struct {
	// Inputs are those of its own cluster's last decision.
	Inputs Inputs
	// State and Now are what Compute was given with them.
	State State
	Now   time.Duration
	// InForce are the policies that hold in a member, by Order; nil: those of Inputs everywhere.
	InForce func(federation.Member) []*federation.Policy
	// Legs are the ways between the clusters, as far as they are known.
	Legs []federation.Leg
	// Rates are what the members have told of their callers.
	Rates map[federation.ClusterName]federation.CallRates
}

// Atlas is a Fleet with its ways sorted.
type Atlas struct {
	Fleet
	legs map[way]federation.Leg
	// nearest is the least round trip that any cluster of one region has to any of another.
	nearest map[lane]time.Duration
	exports map[federation.ServicePort]EgressPort
	relays  []federation.ClusterName // the members with transit
}

// way is a directed pair of clusters, lane one of regions.
type (
	way  struct{ from, to federation.ClusterName }
	lane struct{ from, to federation.Region }
)

// NewAtlas sorts what a fleet knows.
func NewAtlas(f Fleet) *Atlas {
	a := &Atlas{Fleet: f, legs: map[way]federation.Leg{}, nearest: map[lane]time.Duration{}, exports: map[federation.ServicePort]EgressPort{}}
	a.relays = slices.DeleteFunc(slices.Sorted(maps.Keys(f.Inputs.Members)), func(c federation.ClusterName) bool { return !f.Inputs.Members[c].Transit })
	for _, l := range f.Legs {
		a.legs[way{l.From, l.To}] = l
		at := lane{f.Inputs.Members[l.From].Region, f.Inputs.Members[l.To].Region}
		if had, ok := a.nearest[at]; l.RTT > 0 && (!ok || l.RTT < had) {
			a.nearest[at] = l.RTT
		}
	}
	for svc, exports := range f.Inputs.Exports {
		for _, e := range exports {
			for p := range e.CarriedPorts() {
				if _, has := a.exports[p.Of(svc)]; !has { // the oldest export counts, as in imports
					a.exports[p.Of(svc)] = EgressPort{AppProtocol: p.AppProtocol}
				}
			}
		}
	}
	return a
}

// Exported are all ports that gateways could carry. Read only.
func (a *Atlas) Exported() map[federation.ServicePort]EgressPort { return a.exports }

// Inputs are what consumer decides by, as far as we can know: our own for ourselves. Others
// are taken to import every exported port, and we too if ours are not known.
func (a *Atlas) Inputs(consumer federation.ClusterName) Inputs {
	in := a.Fleet.Inputs
	if a.InForce != nil {
		in.Policies = a.InForce(in.Members[consumer])
	}
	if consumer != in.Self || in.Egress == nil {
		in.Egress = a.exports
	}
	if consumer == in.Self {
		return in
	}
	in.Self, in.Relays = consumer, map[federation.ClusterName][]federation.ClusterName{}
	in.Verdicts = make(map[federation.ClusterName]federation.Verdict, len(in.Members))
	for to := range in.Members {
		if to != consumer {
			in.Verdicts[to] = a.verdict(consumer, to)
		}
	}
	for to, v := range in.Verdicts {
		for _, via := range a.relays {
			if v.Kind.Dead() && via != consumer && !in.Verdicts[via].Kind.Dead() && (!a.verdict(via, to).Kind.Dead() || slices.Contains(a.Fleet.Inputs.Relays[to], via)) {
				in.Relays[to] = append(in.Relays[to], via)
			}
		}
	}
	return in
}

// RelaysWithout predicts Relays once some of those ways are lost.
func (in *Inputs) RelaysWithout(lost func(via, to federation.Member) bool) map[federation.ClusterName][]federation.ClusterName {
	out := maps.Clone(in.Relays)
	for to, all := range out {
		out[to] = slices.DeleteFunc(slices.Clone(all), func(via federation.ClusterName) bool { return lost(in.Members[via], in.Members[to]) })
	}
	return out
}

// Outlook is where one cluster's connections go in the end.
type Outlook struct {
	Result
	state State
}

// Settle computes where consumer's connections go in the end, with its Inputs or what was
// made of them. Our own distances say nothing of another cluster's.
func (a *Atlas) Settle(in Inputs) Outlook {
	state := a.State.Settled()
	if in.Self != a.Fleet.Inputs.Self {
		state.far = nil
	}
	return a.settle(in, state)
}

// Then computes where they go in the end if in comes to hold after what was was made from.
func (a *Atlas) Then(was Outlook, in Inputs) Outlook {
	return a.settle(in, was.state.standing(a.Now))
}

// settle decides a second time what the first leaves open: how much room there is is told by
// where connections go.
func (a *Atlas) settle(in Inputs, state State) Outlook {
	result, next := Compute(in, state, a.Now)
	open := in
	open.Egress = map[federation.ServicePort]EgressPort{}
	for port, c := range next.courses {
		if c.due == a.Now+1 {
			open.Egress[port] = in.Egress[port]
		}
	}
	if len(open.Egress) > 0 {
		again, last := Compute(open, next.standing(a.Now), a.Now)
		maps.Copy(result.Decisions, again.Decisions)
		maps.Copy(result.Table.Routes, again.Table.Routes)
		maps.Copy(next.courses, last.courses)
	}
	return Outlook{result, next}
}

// verdict is what one cluster concludes of another: ours, but for the way between the
// two, of which its own gateways' word counts.
func (a *Atlas) verdict(from, to federation.ClusterName) federation.Verdict {
	v := a.Fleet.Inputs.Verdicts[to] // none of ourselves, which takes no target out
	if from == a.Fleet.Inputs.Self {
		return v
	}
	l := a.legs[way{from, to}]
	switch {
	case l.Up && v.Kind.Dead():
		v.Kind, v.Cause = federation.Reachable, "its gateways answer those of "+string(from)
	case l.Down && !v.Kind.Dead():
		v.Kind, v.Cause = federation.LinkDown, "none of its gateways answers those of "+string(from)
	}
	v.RTT = l.RTT
	if v.RTT == 0 {
		v.RTT = a.nearest[lane{a.Fleet.Inputs.Members[from].Region, a.Fleet.Inputs.Members[to].Region}]
	}
	return v
}
