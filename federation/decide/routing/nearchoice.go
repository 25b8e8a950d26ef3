package routing

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// placement is where one service runs, as far as that decides any cluster's first choice for it. Round trips, shares and the
// states of links are left out, because each cluster sees others, and all clusters should agree on what is near.
type placement struct {
	service federation.ServiceName
	group   *nearGroup
	ruling  Ruling
	rules   federation.Rules
	exports []federation.Export
	holds   []federation.Hold
	// exporters are sorted by cluster.
	exporters []placedExporter
	// choices are indexed by the federation.Entry of the caller.
	choices []choices
	// nonLocals are the exporters that are not together with the service's own dependencies.
	nonLocals []nonLocal
	// born is when the service was first placed, and worse is the last result of weighing.degrade.
	born  time.Duration
	worse []wait
	// due is when time alone may change it; 0 is never.
	due time.Duration
}

// nonLocal is a cluster with its closeness.
type nonLocal struct {
	cluster   federation.ClusterName
	closeness closeness
	abrupt    bool
}

// placedExporter is one exporter in a placement.
type placedExporter struct {
	cluster  federation.ClusterName
	area     area
	audience *federation.Audience
	// barred says that a residency or a fence forbids it.
	barred bool
	fitness
	health callHealth
	// why names its worst drawback.
	why Reason
	// ramp is how long calls take to leave it, and returnRamp how long to come back.
	ramp, returnRamp time.Duration
	// recovery.returned and ends bound the last ramp back to it; both are 0 if there is none since it was last left.
	recovery
	ends time.Duration
	// dwelling and ramping say that those two times lie in the future.
	dwelling, ramping bool
	locality          locality
	// eased says that an edit of the service's own policy has put it apart, so that calls leave it in steps whatever the locality was.
	eased bool
}

// area is a region, or a cluster that has none.
type area struct {
	region  federation.Region
	cluster federation.ClusterName
}

func areaOf(cluster federation.ClusterName, s site) area {
	if s.region == "" {
		return area{cluster: cluster}
	}
	return area{region: s.region}
}

// fitness is what an exporter's assessment means for its calls. Smaller is better.
type fitness struct {
	rank Rank
	// thin says that fewer of its pods are ready than spill.floor asks.
	thin bool
}

func (f fitness) compare(o fitness) int {
	return cmp.Or(cmp.Compare(f.rank, o.rank), compareBools(f.thin, o.thin))
}

func (f *placement) madeFrom(in *Inputs, book *rulebook, group *nearGroup) bool {
	return f.group.equal(group) && sameList(f.exports, in.Exports[f.service]) && sameList(f.holds, in.Holds[f.service]) && f.ruling.same(book.rule(f.service, f.exports))
}

func (f *placement) wake(at, now time.Duration) {
	if at > now {
		f.due = shortest(f.due, at)
	}
}

func (f *placement) placedExporter(cluster federation.ClusterName) *placedExporter {
	if i, found := slices.BinarySearchFunc(f.exporters, cluster, func(o placedExporter, c federation.ClusterName) int { return cmp.Compare(o.cluster, c) }); found {
		return &f.exporters[i]
	}
	return nil
}

// place makes a service's placement, without localities or choices. It assesses the exporters as weigh does, on their worst ports.
// was is nil for a service that is new here.
func (w *weighing) place(service federation.ServiceName, group *nearGroup, was *placement) *placement {
	exports := w.in.Exports[service]
	f := &placement{service: service, group: group, ruling: w.ground.book.rule(service, exports), exports: exports, holds: w.in.Holds[service], born: w.now}
	w.begin(federation.ServicePort{Service: service}, f.ruling)
	if w.headless = federation.HeadlessService(exports); w.headless { // no order or hold applies
		w.rules, w.holds = federation.Rules{}, nil
		fill(&w.rules)
	}
	if w.fence.On { // a paused promotion has named its cluster already
		w.fence.Active = f.ruling.Active.Active.Cluster
	}
	if !f.ruling.MovesDegraded() {
		w.rules.Degraded = federation.DegradedReport
	}
	if was != nil {
		f.born, f.worse = was.born, was.worse
	}
	cs := w.assessAll(exports)
	f.worse = w.degrade(cs, f.worse, w.now-f.born < confirmAfter)
	f.rules, f.due, f.exporters = w.rules, w.due, make([]placedExporter, len(cs))
	for i := range cs {
		f.exporters[i] = w.placedExporter(&cs[i], &w.exporters[i])
	}
	slices.SortFunc(f.exporters, func(a, b placedExporter) int { return cmp.Compare(a.cluster, b.cluster) })
	for i := 0; !isSettling(f.born, w.now, f.rules.Spill.Dwell) && i < len(f.exporters); i++ {
		f.timeRecovery(&f.exporters[i], cmp.Or(was.placedExporter(f.exporters[i].cluster), &placedExporter{rank: RankOut}), w.now)
	}
	return f
}

// assessAll returns a candidate for each of w.exporters, which it sets. Of our verdicts it takes only a lost cluster,
// which all callers see alike.
func (w *weighing) assessAll(exports []federation.Export) []Candidate {
	w.exporters, w.outs = w.exporters[:0], w.outs[:0]
	for i, pods := range podsOf(exports, w.in) {
		x := exporter{export: &exports[i], record: federation.HeldRecord{HealthRecord: pods}, known: true}
		x.site, x.member = w.ground.sites[pods.Cluster]
		if !x.member || x.export.Headless != w.headless || pods.Withdrawn {
			continue
		}
		c, found := w.assess(&x)
		if lost := x.site.kind == federation.ClusterDown || x.site.kind == federation.GatewayDown; lost && len(w.in.Relays[c.Cluster]) == 0 {
			found[CheckPath] = c.demote(RankCutOff, ReasonPathDead)
		}
		c.conclude(&found)
		w.exporters, w.outs = append(w.exporters, x), append(w.outs, c)
	}
	return w.outs
}

// podsOf returns the record of each export's worst port. A port that is ready nowhere counts only if all are like it.
// An export without a record counts as ready.
func podsOf(exports []federation.Export, in *Inputs) []federation.HealthRecord {
	ready := map[federation.ServicePort]bool{}
	for i := range exports {
		for p := range exports[i].CarriedPorts() {
			if port := p.Of(exports[i].Service); !ready[port] && in.Health[exports[i].Cluster][port].Ready > 0 {
				ready[port] = true
			}
		}
	}
	out := make([]federation.HealthRecord, len(exports))
	for i := range exports {
		e, worst, found := &exports[i], federation.HealthRecord{Ready: 1, Total: 1}, false
		for p := range e.CarriedPorts() {
			r, known := in.Health[e.Cluster][p.Of(e.Service)]
			if known && (len(ready) == 0 || ready[p.Of(e.Service)]) && (!found || RankPods(e.Cluster, r.HealthRecord, in.Drains) > RankPods(e.Cluster, worst, in.Drains)) {
				worst, found = r.HealthRecord, true
			}
		}
		worst.Cluster = e.Cluster
		out[i] = worst
	}
	return out
}

func (w *weighing) placedExporter(c *Candidate, x *exporter) placedExporter {
	o := placedExporter{
		cluster: c.Cluster, area: areaOf(c.Cluster, x.site), audience: x.export.Audience, ramp: w.rules.Spill.Ramp,
		barred: c.Trace[CheckMember] == Out || c.Trace[CheckResidency] == Out, health: w.healthOf(c),
		rank: c.Demotion, thin: w.rules.Mode == federation.ModeAutomatic && below(c, w.rules.Spill.Floor),
	}
	if c.Trace[CheckHealth] == Out {
		o.rank = RankOut
	}
	if c.Drain != (federation.PolicyID{}) {
		p := w.paceOfDrains(c.Cluster)
		o.ramp, o.returnRamp = p.ramp, p.returnRamp
	}
	switch {
	case !c.In:
		o.why = c.Reason
	case o.rank&RankCutOff != 0:
		o.why = ReasonPathDead
	case o.rank&RankFailing != 0:
		o.why = ReasonDegraded
	case c.Held:
		o.why = ReasonHeld
	case o.rank&RankDrained != 0:
		o.why = ReasonDrained
	case o.thin:
		o.why = reasonBelowFloor
	}
	return o
}

func (f *placement) permits(s site) bool {
	return !slices.ContainsFunc(f.ruling.Residencies, func(r table.BoundResidency) bool { _, ok := r.Permits(s.location, s.attested); return !ok })
}

// timeRecovery works out when callers will have returned to an exporter.
func (f *placement) timeRecovery(o, was *placedExporter, now time.Duration) {
	o.recovery, o.ends = was.recovery, was.ends
	dwell, ramp := f.rules.Spill.Dwell, f.rules.Spill.Ramp
	switch change := o.compare(was.fitness); {
	case change < 0:
		o.since = now
		if was.why == ReasonDrained || was.why == ReasonHeld { // a person has ended it, so nothing is left to prove
			o.skipDwell(now, dwell)
			ramp = cmp.Or(was.returnRamp, ramp)
		}
		o.returned = o.begins(dwell)
		o.ends = o.returned + ramp
	case change > 0:
		o.judge(now, dwell, true)
		o.returned, o.ends = 0, 0
	}
	o.dwelling, o.ramping = now < o.returned, now < o.ends
	f.wake(o.returned, now)
	f.wake(o.ends, now)
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// follow gives each exporter its locality.
func (f *placement) follow(localities map[federation.ClusterName]locality, was *placement, now time.Duration) {
	edited := was != nil && !was.ruling.same(f.ruling)
	for i := range f.exporters {
		o := &f.exporters[i]
		if o.locality = localities[o.cluster]; o.locality.abrupt && was != nil {
			before := cmp.Or(was.placedExporter(o.cluster), &placedExporter{})
			o.eased = before.eased || edited && !before.locality.abrupt
			o.locality.abrupt = !o.eased
		}
		if o.locality.closeness != together {
			f.nonLocals = append(f.nonLocals, nonLocal{o.cluster, o.locality.closeness, o.locality.abrupt})
		}
		f.wake(o.locality.back, now)
		f.wake(f.back(o), now)
		o.ramping = now < f.back(o) // which tells this service's own followers when it ends
	}
}

// back is when the service's calls are back at an exporter: after its own recovery, and one ramp after its dependencies.
func (f *placement) back(o *placedExporter) time.Duration {
	if o.locality.back == 0 {
		return o.ends
	}
	return max(o.ends, o.locality.back+f.rules.Spill.Ramp)
}

// choices are the exporters that some callers may use, best first: all of them, and those of each area.
type choices struct {
	all    []choice
	byArea map[area][]choice
}

// choice is an exporter with its position in the callers' order. Among equal choices a caller takes one of its own region.
type choice struct {
	*placedExporter
	// place.apart is the closeness of the exporter's locality. One that fails may count as less close; see levelFailing.
	place
}

// compareForGood leaves out what passes with time.
func (c choice) compareForGood(o choice) int {
	return cmp.Or(c.fitness.compare(o.fitness), c.lasting().compare(o.lasting()))
}

// lasting is the place that the choice will have once its dependencies have returned.
func (c choice) lasting() place {
	if c.apart != apart || c.locality.back > 0 {
		c.apart = together
	}
	return c.place
}

func (c choice) compare(o choice) int {
	return cmp.Or(c.fitness.compare(o.fitness), compareBools(c.dwelling, o.dwelling), c.place.compare(o.place))
}

func (f *placement) sortChoices() {
	f.choices = make([]choices, len(f.rules.Callers)+1)
	var entry federation.Entry
	for ; int(entry) < len(f.choices); entry++ {
		rules, c := f.rules, choices{all: make([]choice, 0, len(f.exporters)), byArea: map[area][]choice{}}
		rules.Resolve(entry)
		for i := range f.exporters {
			if o := &f.exporters[i]; !o.barred && !rules.Excludes(o.cluster, o.area.region) {
				p := placed(o.cluster, site{region: o.area.region}, &rules)
				p.apart, p.weighted = o.locality.closeness, 0 // all clusters with a weight are first choices
				c.all = append(c.all, choice{o, p})
			}
		}
		levelFailing(c.all, &rules)
		slices.SortFunc(c.all, func(a, b choice) int {
			return cmp.Or(a.compare(b), cmp.Compare(f.back(a.placedExporter), f.back(b.placedExporter)), cmp.Compare(a.cluster, b.cluster))
		})
		for _, one := range c.all {
			c.byArea[one.area] = append(c.byArea[one.area], one)
		}
		f.choices[entry] = c
	}
}

// firstFor is the first of the choices that admits a caller; nil is none.
func firstFor(caller federation.ClusterName, all []choice) *choice {
	for i := range all {
		if all[i].audience.Admits(caller) {
			return &all[i]
		}
	}
	return nil
}

// localityOf says how a calling cluster stands to the service.
func (f *placement) localityOf(caller federation.ClusterName, s site, now time.Duration) locality {
	c := &f.choices[f.rules.EntryOf(caller, s.region)]
	first, own := firstFor(caller, c.all), firstFor(caller, c.byArea[areaOf(caller, s)])
	t := locality{closeness: apart, cause: Apart{Service: f.service}, ramp: f.rules.Spill.Ramp}
	if first == nil || !f.permits(s) {
		t.cause.Why = reasonNoChoice
		return t
	}
	t.cause.Cluster = first.cluster
	if own == nil {
		t.cause.Why, t.abrupt = f.whyAbsent(caller, s), true
		return t
	}
	if first.rank == RankOut && slices.ContainsFunc(f.exporters, func(o placedExporter) bool { return !o.barred && o.rank.Works() }) {
		t.cause.Why, t.abrupt = own.why, true // this caller may use none of the pods that are left, but others may
		return t
	}
	if own.compare(*first) == 0 {
		if t.back = f.back(own.placedExporter); t.back <= now {
			return locality{back: t.back}
		}
		t.closeness, t.cause = arriving, Apart{Service: f.service, Cluster: own.cluster, Why: reasonReturning}
		return t
	}
	switch {
	case own.compareForGood(*first) <= 0:
		t.cause.Why, t.back = reasonReturning, f.back(own.placedExporter)
	case own.rank > first.rank || own.thin && !first.thin:
		t.cause.Why, t.abrupt, t.ramp = own.why, !own.rank.Works() || own.why == ReasonHeld, own.ramp
	case own.apart > first.apart:
		t.cause.Why, t.abrupt, t.ramp = ReasonFollowing, own.locality.abrupt, own.locality.ramp
	default:
		t.cause.Why = reasonOrdered
	}
	return t
}

// whyAbsent says why a caller's area has no exporter that it may use.
func (f *placement) whyAbsent(caller federation.ClusterName, s site) Reason {
	for i := range f.exporters {
		switch o := &f.exporters[i]; {
		case o.area != areaOf(caller, s):
		case o.barred:
			return o.why
		case !o.audience.Admits(caller):
			return ReasonAccessDenied
		default:
			return ReasonUnlisted
		}
	}
	return ReasonWithdrawn
}
