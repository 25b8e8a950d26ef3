package routing

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// News is what a Router cannot see by itself of what has changed in its inputs: health records.
type News struct {
	// All: anything may have changed.
	All bool
	// Ports are those of which somebody says another number of endpoints or of capacity.
	Ports []federation.ServicePort
}

// Router computes one cluster's table again and again, and decides anew only what may have
// changed. Its tables are Compute's. It is not for concurrent use; what it hands out is never
// changed afterwards.
type Router struct {
	// OnPanic, unless nil, makes a panic in one port's decision leave that port with its last route, as far as
	// today's restrictions allow it. It is called while the panic's stack still stands.
	OnPanic func(port string, value any)

	in     Inputs
	at     time.Duration // when they were taken in
	state  State         // its maps are our own
	ground ground
	w      weighing

	routes    map[federation.ServicePort]table.Route
	decisions map[federation.ServicePort]Decision
	// done are the ports decided since the last Update: once is enough.
	done map[federation.ServicePort]bool
	// timed are the ports that time alone may change, and when.
	timed map[federation.ServicePort]time.Duration
	// shown and told are what was handed out, nil after a change.
	shown map[federation.ServicePort]table.Route
	told  map[federation.ServicePort]Decision
	// imports are the ports of in.Egress, by service.
	imports map[federation.ServiceName][]federation.ServicePort
	// turn are the ports in the order in which Refresh comes round to them, next is where; nil
	// after others have come or gone.
	turn    []federation.ServicePort
	next    int
	changes uint64
}

// Update takes in the inputs of this moment; now is the caller's monotonic clock.
func (r *Router) Update(in Inputs, news News, now time.Duration) {
	far := r.state.far.measure(in, now)
	ground := survey(&in, far, r.state.book)
	aged := in.PolicyAge > r.in.PolicyAge+now-r.at // by more than time: another one tells it
	all := news.All || aged || r.routes == nil || !r.ground.equal(&ground) || !slices.Equal(r.in.Drains, in.Drains) ||
		!maps.EqualFunc(r.in.Relays, in.Relays, slices.Equal)
	was, book := r.in, r.state.book
	r.in, r.at, r.state.book = in, now, ground.book
	r.ground, r.w.in, r.w.ground, r.w.now = ground, &r.in, &r.ground, now
	if r.imports == nil || !federation.SameMap(was.Egress, in.Egress) {
		r.imports = byService(in.Egress)
	}
	news.All = all
	followers := r.updateNear(news, now)
	if all {
		r.all(now)
		return
	}
	r.state.far, r.done = far, map[federation.ServicePort]bool{}
	r.compare(&was, book)
	for _, port := range news.Ports {
		r.decide(port)
	}
	for _, service := range followers {
		r.decideAll(r.imports[service])
	}
	for port, due := range r.timed {
		if due <= now {
			r.decide(port)
		}
	}
}

// updateNear returns the services to decide again. After a panic no service follows another until the next Update.
func (r *Router) updateNear(news News, now time.Duration) (changed []federation.ServiceName) {
	was := r.state.near
	defer r.contain(federation.ServicePort{}, func() { r.state.near, changed = nearMap{}, slices.Collect(maps.Keys(was.services)) })
	r.state.near, changed = was.update(&r.in, &r.ground, news, now)
	r.ground.near = r.state.near
	return changed
}

func (g *ground) equal(o *ground) bool {
	return g.caller == o.caller && g.attested == o.attested && maps.Equal(g.sites, o.sites)
}

// all decides everything, as Compute does.
func (r *Router) all(now time.Duration) {
	old := r.decisions
	result, state := compute(r.in, r.ground, r.state, now, r.solve)
	r.state, r.routes, r.decisions = state, result.Table.Routes, result.Decisions
	r.shown, r.told, r.timed, r.done = nil, nil, map[federation.ServicePort]time.Duration{}, map[federation.ServicePort]bool{}
	for port, c := range state.courses {
		if c.due > 0 {
			r.timed[port] = c.due
		}
	}
	r.turn = nil
	if len(old) != len(r.decisions) {
		r.changes++
		return
	}
	for port, d := range r.decisions {
		if was, ok := old[port]; !ok || !was.alike(&d) {
			r.changes++
			return
		}
	}
}

// decide decides one port anew.
func (r *Router) decide(port federation.ServicePort) {
	if r.done[port] {
		return
	}
	r.done[port] = true
	egress, imported := r.in.Egress[port]
	if !imported {
		r.forget(port)
		return
	}
	defer r.contain(port, func() { r.keepFallback(port) })
	d, c := r.w.weigh(port, r.state.courses[port])
	if len(d.Candidates) == 0 {
		r.forget(port)
		return
	}
	old, known := r.decisions[port]
	if !known {
		r.turn = nil
	}
	r.state.courses[port], r.decisions[port], r.told = c, d, nil
	if c.due > 0 {
		r.timed[port] = c.due
	} else {
		delete(r.timed, port)
	}
	had := r.routes[port]
	if old.alike(&d) {
		exports := r.in.Exports[port.Service]
		if had.EgressPort == egress.Port && had.AppProtocol == egress.AppProtocol && had.EarlyData == earlyData(exports) && had.Affinity == federation.HasAffinity(exports) &&
			had.NeedsCallers == needsCallers(r.in.Self, exports...) {
			return
		}
	} else {
		r.changes++
	}
	if next := route(&r.in, &d, egress); !had.Equal(next) {
		r.routes[port], r.shown = next, nil
	}
}

// forget drops a port that is not imported any more, or that nobody exports.
func (r *Router) forget(port federation.ServicePort) {
	if _, known := r.decisions[port]; !known {
		return
	}
	delete(r.decisions, port)
	delete(r.routes, port)
	delete(r.state.courses, port)
	delete(r.timed, port)
	r.shown, r.told, r.turn = nil, nil, nil
	r.changes++
}

// Refresh decides up to n ports anew, others each time: so that ages, loads and measures in
// decisions are never much older than their turn.
func (r *Router) Refresh(n int) {
	if r.turn == nil {
		r.turn, r.next = slices.Collect(maps.Keys(r.decisions)), 0
	}
	for range min(n, len(r.turn)) {
		r.next = (r.next + 1) % len(r.turn)
		if due, timed := r.timed[r.turn[r.next]]; !timed || due > r.w.now+1 { // else its turn comes with the next Update
			r.decide(r.turn[r.next])
		}
	}
}

// Ruling is what holds for a service by the policies of the last Update.
func (r *Router) Ruling(svc federation.ServiceName) Ruling {
	return r.state.book.rule(svc, r.in.Exports[svc])
}

// Explain decides a port once more by what holds now, and keeps nothing of it: the ages and
// measures in it are new, and what comes of it is what the table has.
func (r *Router) Explain(port federation.ServicePort) (Decision, bool) {
	if _, ok := r.decisions[port]; !ok {
		return Decision{}, false
	}
	d, _, _ := r.solve(&r.w, port, r.state.courses[port])
	return d, true
}

// Table is the table of the last Update, without a version.
func (r *Router) Table() table.Table {
	if r.shown == nil {
		r.shown = maps.Clone(r.routes)
	}
	t := frame(&r.in, r.state.book.of(r.in.Policies))
	t.Routes = r.shown
	return t
}

// Decisions are the reasons for it.
func (r *Router) Decisions() map[federation.ServicePort]Decision {
	if r.told == nil {
		r.told = maps.Clone(r.decisions)
	}
	return r.told
}

// Changes grows with each decision that differs in more than ages and measures.
func (r *Router) Changes() uint64 { return r.changes }

// State is what Compute would go on from.
func (r *Router) State() State {
	return State{book: r.state.book, far: r.state.far, near: r.state.near, courses: maps.Clone(r.state.courses)}
}

// ForbiddenPods lists, for each headless service that has any, the exporting clusters whose pods a
// residency keeps our cluster from calling, as of the last Update.
func (r *Router) ForbiddenPods() map[federation.ServiceName][]federation.ClusterName {
	var out map[federation.ServiceName][]federation.ClusterName
	for service, exports := range r.in.Exports {
		if !federation.HeadlessService(exports) {
			continue
		}
		residencies := r.Ruling(service).Residencies
		for i := range exports {
			if permitted(&r.in, residencies, exports[i].Cluster) {
				continue
			}
			if out == nil {
				out = map[federation.ServiceName][]federation.ClusterName{}
			}
			out[service] = append(out[service], exports[i].Cluster)
		}
	}
	return out
}

// ExplainDenied decides the chosen ports that are not imported because our cluster may call none of
// their exporters, as of the last Update; nil chooses all.
func (r *Router) ExplainDenied(only func(federation.ServicePort) bool) (decisions []Decision) {
	seen := map[federation.ServicePort]bool{}
	for service, exports := range r.in.Exports {
		for i := range exports {
			if exports[i].Audience.Admits(r.in.Self) {
				continue
			}
			for p := range exports[i].CarriedPorts() {
				port := p.Of(service)
				if _, imported := r.decisions[port]; imported || seen[port] || only != nil && !only(port) {
					continue
				}
				seen[port] = true
				if d, _, _ := r.solve(&r.w, port, course{}); d.Denied() {
					decisions = append(decisions, d)
				}
			}
		}
	}
	return decisions
}

// needsCallers says whether another cluster that we may call wants our clients identified. It ignores
// health, so that the identities are known before a failover needs them.
func needsCallers(self federation.ClusterName, exports ...federation.Export) bool {
	for i := range exports {
		if a := exports[i].Audience; a != nil && a.NeedsCallers && exports[i].Cluster != self && a.Admits(self) {
			return true
		}
	}
	return false
}
