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
	rank   Rank
	// thin says that fewer of its pods are ready than spill.floor asks.
	thin bool
	// failing says that all its pods fail the health check, whether or not its rank shows that.
	failing bool
	// why names its worst drawback.
	why Reason
	// ramp is how long calls take to leave it, and returnRamp how long to come back.
	ramp, returnRamp time.Duration
	// ill is since when all its pods fail a health check that pods elsewhere pass; 0 is that they do not.
	ill time.Duration
	recovery
	locality locality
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

// recovery retraces the dwell time and the ramp with which callers return to a recovered exporter. Our own course cannot tell
// them: our calls may never have gone there.
type recovery struct {
	// begins and ends bound the last ramp; both are 0 if there is none since the exporter was last left.
	begins, ends time.Duration
	doubled      uint8
	// dwelling and ramping say that begins and ends lie in the future.
	dwelling, ramping bool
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

// newPlacement has neither localities nor choices yet. was is nil for a service that is new here, whose exporters count as settled.
func newPlacement(service federation.ServiceName, group *nearGroup, was *placement, in *Inputs, g *ground, now time.Duration) *placement {
	exports := in.Exports[service]
	f := &placement{service: service, group: group, ruling: g.book.rule(service, exports), exports: exports, holds: in.Holds[service]}
	headless := federation.HeadlessService(exports)
	if !headless && f.ruling.Active == nil { // otherwise no order or hold applies
		f.rules = f.ruling.Rules()
	}
	fill(&f.rules)
	f.exporters = make([]placedExporter, 0, len(exports))
	pods := podsOf(exports, in)
	for i := range exports {
		e := &exports[i]
		if s, member := g.sites[e.Cluster]; member && e.Headless == headless && !pods[i].Withdrawn {
			f.exporters = append(f.exporters, f.newPlacedExporter(e, s, &pods[i], in))
		}
	}
	slices.SortFunc(f.exporters, func(a, b placedExporter) int { return cmp.Compare(a.cluster, b.cluster) })
	f.judgeChecks(pods, was, now)
	for i := 0; was != nil && i < len(f.exporters); i++ {
		f.retrace(&f.exporters[i], cmp.Or(was.placedExporter(f.exporters[i].cluster), &placedExporter{rank: RankOut}), now)
	}
	return f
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

func (f *placement) newPlacedExporter(e *federation.Export, s site, pods *federation.HealthRecord, in *Inputs) placedExporter {
	o := placedExporter{cluster: e.Cluster, area: areaOf(e.Cluster, s), audience: e.Audience, ramp: f.rules.Spill.Ramp, failing: pods.Failing.PerMille == whole}
	if f.rules.Mode == federation.ModeAutomatic && uint64(pods.Ready)*whole < uint64(pods.Total)*uint64(f.rules.Spill.Floor) {
		o.thin, o.why = true, reasonBelowFloor
	}
	for i := 0; !e.Headless && i < len(in.Drains); i++ {
		if d := &in.Drains[i]; d.Covers(in.Members[e.Cluster], f.service) {
			if o.rank == 0 {
				o.ramp = 0
			}
			o.rank, o.why, o.ramp, o.returnRamp = RankDrained, ReasonDrained, shortest(o.ramp, cmp.Or(d.Ramp, f.rules.Spill.Ramp)), shortest(o.returnRamp, d.ReturnRamp)
		}
	}
	if f.rules.HoldAfter > 0 && in.Holds.Has(f.service, e.Cluster) {
		o.rank, o.why = RankDrained, ReasonHeld
	}
	switch rank := RankPods(e.Cluster, *pods, in.Drains) &^ RankFailing; {
	case (s.kind == federation.ClusterDown || s.kind == federation.GatewayDown) && len(in.Relays[e.Cluster]) == 0 && rank < RankOut:
		o.rank, o.why = o.rank|RankCutOff, ReasonPathDead // its last record says nothing of its pods
	case rank == RankOut:
		o.rank, o.why = RankOut, ReasonNoReadyEndpoints
	case rank > 0:
		o.rank, o.why = o.rank|rank, ReasonDrained
	}
	switch {
	case !f.permits(s):
		o.barred, o.why = true, ReasonForbidden
	case f.ruling.Active != nil && f.ruling.Active.Active.Cluster != e.Cluster: // a paused promotion has named its cluster already
		o.barred, o.why = true, ReasonNotActive
	case f.ruling.Active == nil && e.IsStandby():
		o.barred, o.why = true, ReasonAwaitingPolicy
	}
	return o
}

func (f *placement) permits(s site) bool {
	return !slices.ContainsFunc(f.ruling.Residencies, func(r table.BoundResidency) bool { _, ok := r.Permits(s.location, s.attested); return !ok })
}

// judgeChecks demotes the exporters whose pods all fail the health check, when the service's own routing does.
func (f *placement) judgeChecks(pods []federation.HealthRecord, was *placement, now time.Duration) {
	passes := func(r federation.HealthRecord) bool {
		o := f.placedExporter(r.Cluster)
		return r.Failing.Known && r.Failing.PerMille < whole && o != nil && !o.barred && o.rank.Works()
	}
	if !f.ruling.MovesDegraded() || !slices.ContainsFunc(pods, func(r federation.HealthRecord) bool { return r.Failing.PerMille == whole }) || !slices.ContainsFunc(pods, passes) {
		return
	}
	for i := range pods {
		o := f.placedExporter(pods[i].Cluster)
		if o == nil || !o.rank.Works() || pods[i].Failing.PerMille < whole {
			continue
		}
		switch o.ill = max(now, 1); {
		case was == nil:
			o.ill = -confirmAfter
		case was.placedExporter(o.cluster) == nil || !was.placedExporter(o.cluster).rank.Works() && was.placedExporter(o.cluster).ill == 0:
			o.ill = -confirmAfter // it has not worked before either
		default:
			o.ill = cmp.Or(was.placedExporter(o.cluster).ill, o.ill)
		}
		if f.wake(o.ill+confirmAfter, now); now >= o.ill+confirmAfter {
			o.rank, o.why = o.rank|RankFailing, ReasonDegraded
		}
	}
}

// retrace times an exporter's recovery as motion.step and motion.trust do.
func (f *placement) retrace(o, was *placedExporter, now time.Duration) {
	o.recovery = was.recovery
	dwell := f.rules.Spill.Dwell << o.doubled
	switch change := cmp.Or(cmp.Compare(o.rank, was.rank), compareBools(o.thin, was.thin)); {
	case change < 0 && (was.why == ReasonDrained || was.why == ReasonHeld): // a person's word has nothing to prove
		o.recovery = recovery{begins: now, ends: now + cmp.Or(was.returnRamp, f.rules.Spill.Ramp)}
	case change < 0:
		o.begins, o.ends = now+dwell, now+dwell+f.rules.Spill.Ramp
	case change > 0:
		if o.ends > 0 && now >= o.begins+calm*dwell {
			o.doubled = 0
		} else if o.ends > 0 && now >= o.begins {
			o.doubled = min(o.doubled+1, maxDoubled)
		}
		o.begins, o.ends = 0, 0
	}
	o.dwelling, o.ramping = now < o.begins, now < o.ends
	f.wake(o.begins, now)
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
	listed uint32
	// closeness is that of the exporter's locality. One that fails is no closer than the closest that works, as in weighing.follow.
	closeness closeness
}

// compareForGood leaves out what passes with time.
func (c choice) compareForGood(o choice) int {
	return cmp.Or(cmp.Compare(c.rank, o.rank), compareBools(c.thin, o.thin), compareBools(c.closeness == apart && c.locality.back == 0, o.closeness == apart && o.locality.back == 0), cmp.Compare(c.listed, o.listed))
}

func (c choice) compare(o choice) int {
	return cmp.Or(cmp.Compare(c.rank, o.rank), compareBools(c.thin, o.thin), compareBools(c.dwelling, o.dwelling), cmp.Compare(c.closeness, o.closeness), cmp.Compare(c.listed, o.listed))
}

func (f *placement) sortChoices() {
	f.choices = make([]choices, len(f.rules.Callers)+1)
	var entry federation.Entry
	for ; int(entry) < len(f.choices); entry++ {
		rules, c := f.rules, choices{all: make([]choice, 0, len(f.exporters)), byArea: map[area][]choice{}}
		rules.Resolve(entry)
		for i := range f.exporters {
			if o := &f.exporters[i]; !o.barred && !rules.Excludes(o.cluster, o.area.region) {
				c.all = append(c.all, choice{o, placed(o.cluster, site{region: o.area.region}, &rules).listed, o.locality.closeness})
			}
		}
		levelFailing(c.all)
		slices.SortFunc(c.all, func(a, b choice) int {
			return cmp.Or(a.compare(b), cmp.Compare(f.back(a.placedExporter), f.back(b.placedExporter)), cmp.Compare(a.cluster, b.cluster))
		})
		for _, one := range c.all {
			c.byArea[one.area] = append(c.byArea[one.area], one)
		}
		f.choices[entry] = c
	}
}

// levelFailing takes from failing choices the lead that their nearness gives them over working ones of their rank.
func levelFailing(all []choice) {
	if !slices.ContainsFunc(all, func(c choice) bool { return c.failing }) {
		return
	}
	closest := map[Rank]closeness{}
	for _, c := range all {
		if was, known := closest[c.rank]; !c.failing && (!known || c.closeness < was) {
			closest[c.rank] = c.closeness
		}
	}
	for i := range all {
		if c := &all[i]; c.failing {
			c.closeness = max(c.closeness, closest[c.rank])
		}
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
	case own.closeness > first.closeness:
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
