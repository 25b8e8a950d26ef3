package routing

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// weighing is one service port on its way to a decision. Its slices are used again for
// the next port.
type weighing struct {
	in     *Inputs
	ground *ground
	now    time.Duration

	port        federation.ServicePort
	rules       federation.Rules // the settings in force, defaults filled in
	residencies []table.BoundResidency
	fence       table.Fence
	holds       []federation.Hold
	// headless is set only for a headless dependency. No route leads to a headless export.
	headless  bool
	exporters []exporter
	outs      []Candidate
	loads     []load
	parts     []int
	motion    motion
	// discounts are the parts of clusters' ready endpoints that do not count, by their health checks.
	discounts []part
	// rung is the demotion of the candidates that take new connections; above 0 there are only last
	// resorts. floor is the policy's, or 0 where all are below.
	rung  Rank
	floor uint16
	// terminating: no endpoint is ready anywhere, so that those count that terminate but serve.
	terminating bool
	// pulled says that a dependency has moved since the last decision. torn are the clusters that it has left at once, and
	// followRamp is how long it takes to leave the others; 0 is none.
	pulled     bool
	torn       []federation.ClusterName
	followRamp time.Duration
	// due is when time alone may change the decision; 0 is never.
	due time.Duration
}

// weigh decides one port; was is where its connections went. The second value is the same
// for the next time.
func (w *weighing) weigh(port federation.ServicePort, was course) (Decision, course) {
	exports := w.in.Exports[port.Service]
	ruling := w.ground.book.rule(port.Service, exports)
	w.begin(port, ruling)
	d := Decision{Port: port, Consumer: w.in.Self, Rule: RuleDefault, Ruling: ruling, Residencies: ruling.Residencies, PolicyAge: w.in.PolicyAge}
	d.Fence = w.fence
	next := course{cause: cause{policies: ruling.Policies}}
	if p := ruling.Primary(); p != nil {
		d.Policy, d.Rule = p.ID, p.ID.String()
	}
	d.Entry, d.HoldAfter = w.rules.EntryOf(w.in.Self, w.ground.region), w.rules.HoldAfter
	w.rules.Resolve(d.Entry)
	d.OnPartition, d.MaxRecordAge, d.MaxAddedLatency = w.rules.OnPartition, w.rules.MaxRecordAge, w.rules.MaxAddedLatency
	d.Mode, d.Spill, d.Objectives, d.OnDegraded, d.CallSettings = w.rules.Mode, w.rules.Spill, w.rules.Objectives, w.rules.Degraded, w.rules.CallSettings
	d.HTTP, d.AppProtocol = w.rules.HTTP.Canonical(), w.in.Egress[port].AppProtocol

	w.gather(exports, &was, &next)
	if len(w.exporters) == 0 {
		return d, next // exported by nobody any more
	}
	w.terminating = false
	if d.Candidates = w.candidates(); onlyTerminating(d.Candidates) {
		w.terminating = true
		d.Candidates = w.candidates()
	}
	next.worse = w.degrade(d.Candidates, was.worse, was.isNew(w.now))
	d.Near = without(w.rules.Near, port.Service)
	returns := w.follow(&d, &was, &next)
	if len(w.holds) > 0 {
		preferFar(d.Candidates)
	}
	next.cause.holds = w.holds
	for _, c := range d.Candidates {
		if c.Drain != (federation.PolicyID{}) {
			next.cause.drained = append(next.cause.drained, c.Cluster)
		}
	}
	w.followDrains(&d, &was, &next)
	d.Shed = w.spread(d.Candidates, &was, &next)
	if r := next.reckoned; r != nil {
		d.Demand = r.demand
		w.free(d.Candidates)
	}
	next.shed = d.Shed
	w.move(&d, &was, &next)
	if returns > w.now && !d.Moving { // it waits for a dependency, so a new leader must not move it at once
		d.Waiting, d.DwellLeft = true, max(d.DwellLeft, returns-w.now)
	}
	w.noteMoved(d.Candidates)
	next.due = w.due
	return d, next
}

// begin takes in what binds all callers of a port. The rules still have every caller's order.
func (w *weighing) begin(port federation.ServicePort, ruling Ruling) {
	w.port, w.due, w.holds = port, 0, nil
	w.rules, w.residencies, w.fence = ruling.Rules(), ruling.Residencies, ruling.fence(w.in.Members)
	if w.rules.HoldAfter > 0 {
		w.holds = w.in.Holds[port.Service]
	}
	fill(&w.rules)
}

// fill puts the defaults in the place of what rules leave out.
func fill(r *federation.Rules) {
	r.OnPartition = r.OnPartition.Or()
	r.Mode, r.Priority = cmp.Or(r.Mode, federation.ModeAutomatic), cmp.Or(r.Priority, federation.PriorityNormal)
	r.Spill.Threshold = cmp.Or(r.Spill.Threshold, DefaultSpill.Threshold)
	r.Spill.Ramp, r.Spill.Dwell = cmp.Or(r.Spill.Ramp, DefaultSpill.Ramp), cmp.Or(r.Spill.Dwell, DefaultSpill.Dwell)
}

// gather collects the exporters of the port, best first.
func (w *weighing) gather(exports []federation.Export, was, next *course) {
	w.exporters = w.exporters[:0]
	for i := range exports {
		e := &exports[i]
		if !exportsPort(e, w.port) {
			continue
		}
		x := exporter{export: e}
		if x.site, x.member = w.ground.sites[e.Cluster]; !x.member {
			x.site.near = elsewhere
		}
		x.place = placed(e.Cluster, x.site, &w.rules)
		if x.record, x.known = w.in.Health[e.Cluster][w.port]; x.known {
			x.silence = w.in.ageOf(&x.record)
			x.record.Age = x.silence
		} else {
			x.silence = w.now - was.waitedSince(e.Cluster, w.now)
			next.waits = append(next.waits, wait{e.Cluster, w.now - x.silence})
		}
		w.exporters = append(w.exporters, x)
	}
	w.sortExporters()
}

func (w *weighing) sortExporters() {
	slices.SortFunc(w.exporters, func(a, b exporter) int {
		return cmp.Or(a.place.compare(b.place), cmp.Compare(a.export.Cluster, b.export.Cluster))
	})
}

func exportsPort(e *federation.Export, port federation.ServicePort) bool {
	for p := range e.CarriedPorts() {
		if p.Port == port.Port && p.Of(port.Service) == port {
			return true
		}
	}
	return false
}

// candidates judges the exporters: those that are in come first, with their tiers.
func (w *weighing) candidates() []Candidate {
	ins := make([]Candidate, 0, len(w.exporters))
	w.outs = w.outs[:0]
	tier, at := -1, place{}
	for i := range w.exporters {
		x := &w.exporters[i]
		c := w.judge(x)
		if !c.In {
			w.outs = append(w.outs, c)
			continue
		}
		if tier < 0 || x.place != at {
			tier, at = tier+1, x.place
		}
		c.Tier = tier
		ins = append(ins, c)
	}
	byCapacity(ins)
	return append(ins, w.outs...)
}

// onlyTerminating says whether some endpoints terminate but serve, while no cluster that
// works has a ready one. kube-proxy falls back to them in the same case.
func onlyTerminating(cs []Candidate) bool {
	return slices.ContainsFunc(cs, func(c Candidate) bool { return c.Ready == 0 && c.Capacity > 0 }) &&
		!slices.ContainsFunc(cs, func(c Candidate) bool { return c.Rank().Works() })
}

// byCapacity weighs the targets of a tier by what they bear, where all of them tell it; else
// they keep their weight by ready endpoints.
func byCapacity(ins []Candidate) {
	for len(ins) > 0 {
		n := slices.IndexFunc(ins, func(c Candidate) bool { return c.Tier != ins[0].Tier })
		if n < 0 {
			n = len(ins)
		}
		if !slices.ContainsFunc(ins[:n], func(c Candidate) bool { return c.Capacity == 0 }) {
			for i := range ins[:n] {
				ins[i].Weight = ins[i].Capacity
			}
		}
		ins = ins[n:]
	}
}

// agesUntil notes that something has an age that a bound will be, or was, passed by. What is
// too old is looked at each time: it may have been renewed.
func (w *weighing) agesUntil(age, bound time.Duration) {
	at := w.now + 1
	if age <= bound {
		at += bound - age
	}
	w.wake(at)
}

func (w *weighing) wake(at time.Duration) {
	if w.due == 0 || at < w.due {
		w.due = at
	}
}

// ageOf is how long ago a record was made or renewed.
func (in *Inputs) ageOf(r *federation.HeldRecord) time.Duration {
	return in.Read[r.Cluster].Age(*r)
}

// Age is how old a record that was read then is now.
func (r Reading) Age(of federation.HeldRecord) time.Duration {
	if r == (Reading{}) {
		return of.Age
	}
	return max(0, min(of.Age+r.Ago, r.Renewed))
}

func (w *weighing) solve(port federation.ServicePort, was course) (Decision, table.Route, course) {
	d, c := w.weigh(port, was)
	return d, route(w.in, &d, w.in.Egress[port]), c
}

// resting is what the rules want while all endpoints are ready, all owners are heard and all
// paths are alive: only what people say counts.
func (w *weighing) resting(cs []Candidate) []part {
	defer func(rung Rank, floor uint16) { w.rung, w.floor = rung, floor }(w.rung, w.floor) // they are the decision's
	ins, at := make([]Candidate, 0, len(cs)), place{}
	for i := range w.exporters {
		x := &w.exporters[i]
		c := &cs[slices.IndexFunc(cs, func(c Candidate) bool { return c.Cluster == x.export.Cluster })]
		worst := max(c.Trace[CheckMember], c.Trace[CheckResidency], c.Trace[CheckDrain], c.Trace[CheckLatency])
		if worst == Out {
			continue
		}
		tier := 0
		if n := len(ins); n > 0 {
			if tier = ins[n-1].Tier; x.place != at {
				tier++
			}
		}
		at = x.place
		ins = append(ins, Candidate{Cluster: c.Cluster, Region: c.Region, In: true, Demotion: RankDrained.when(worst == LastResort), Tier: tier, Weight: max(1, c.Total), Trace: [Checks]Outcome{CheckLatency: c.Trace[CheckLatency]}})
	}
	w.spread(ins, &course{}, &course{})
	out := make([]part, 0, len(ins))
	for i := range ins {
		out = append(out, part{ins[i].Cluster, ins[i].Want})
	}
	return out
}

// follow puts the candidates that are near the service's dependencies before the others, if one of them may take connections.
// It returns when the dependencies will be back at the cluster that would otherwise be first; 0 is not soon.
func (w *weighing) follow(d *Decision, was, next *course) (returns time.Duration) {
	w.pulled, w.torn, w.followRamp = false, nil, 0
	f := w.ground.near.services[w.port.Service]
	if f == nil || len(d.Near) == 0 {
		return 0
	}
	next.following.nonLocals = f.nonLocals
	w.pulled = !was.adopted && !slices.Equal(f.nonLocals, was.following.nonLocals)
	if len(f.nonLocals) == 0 {
		return 0
	}
	localityAt := func(cluster federation.ClusterName) (t locality) {
		if o := f.placedExporter(cluster); o != nil {
			t = o.locality
		}
		return t
	}
	best, usual, gaining := apart, federation.ClusterName(""), w.mayGain(d.Candidates)
	for _, cluster := range gaining {
		best, usual = min(best, localityAt(cluster).closeness), cmp.Or(usual, cluster)
	}
	plain := slices.Clone(d.Candidates)
	w.spread(plain, &course{}, &course{})
	if t := localityAt(usual); t.closeness > best {
		returns = t.back
	}
	lagging := w.lagFailing(d.Candidates, gaining, func(cluster federation.ClusterName) closeness { return localityAt(cluster).closeness })
	for i := range w.exporters {
		x := &w.exporters[i]
		t := localityAt(x.export.Cluster)
		counted := max(t.closeness, lagging[x.export.Cluster])
		if counted <= best {
			continue
		}
		x.place.apart, next.following.behind = counted-best, append(next.following.behind, x.export.Cluster)
		if was.share(x.export.Cluster) == 0 || t.closeness <= best {
			continue
		}
		if w.followRamp = shortest(w.followRamp, t.ramp); t.abrupt && w.pulled && sameSources(was.cause.policies, next.cause.policies) {
			w.torn = append(w.torn, x.export.Cluster)
		}
	}
	if len(next.following.behind) > 0 {
		slices.Sort(next.following.behind)
		w.sortExporters()
		d.Candidates = w.candidates()
		next.worse = w.degrade(d.Candidates, was.worse, was.isNew(w.now))
	}
	for i := range d.Candidates {
		c := &d.Candidates[i]
		c.Behind = localityAt(c.Cluster).closeness > best
		c.Yields = c.Behind && slices.ContainsFunc(plain, func(o Candidate) bool { return o.Cluster == c.Cluster && o.Want > 0 })
		if t := localityAt(c.Cluster); t.closeness != together {
			c.Apart = new(t.cause)
		}
	}
	return returns
}

// mayGain lists the candidates to which nearness may bring calls, in their order. It leaves out a weight of 0 beside a higher one,
// and a failing cluster that the policy lets keep its rank beside one that works.
func (w *weighing) mayGain(cs []Candidate) (out []federation.ClusterName) {
	w.narrow(cs)
	var best [3]bool
	for i := range cs {
		c := &cs[i]
		if !w.takes(c) {
			continue
		}
		health := w.healthOf(c)
		drawbacks := [3]bool{placed(c.Cluster, w.ground.sites[c.Cluster], &w.rules).standby, health == failsAll, health == failsMost}
		switch order := slices.CompareFunc(drawbacks[:], best[:], compareBools); {
		case len(out) == 0 || order < 0:
			best, out = drawbacks, append(out[:0], c.Cluster)
		case order == 0:
			out = append(out, c.Cluster)
		}
	}
	return out
}
