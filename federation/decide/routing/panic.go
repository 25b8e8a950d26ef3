package routing

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// rulePanicked is the Rule of a port that the solver has panicked on.
	rulePanicked = "a fallback, because of a bug in Causeway: see the stack in the operator's log"
	// panicRetry is when such a port is decided again, if nothing changes before.
	panicRetry = time.Second
)

// solver decides one port, and makes its route. A decision without candidates has none.
type solver func(w *weighing, port federation.ServicePort, was course) (Decision, table.Route, course)

// solve contains a panic. That is safe because a weighing writes only to its own scratch space.
func (r *Router) solve(w *weighing, port federation.ServicePort, was course) (d Decision, out table.Route, c course) {
	defer r.contain(port, func() { d, out, c = r.fallback(w, port, was) })
	return w.solve(port, was)
}

// contain is deferred. After a panic it reports that, and calls instead.
func (r *Router) contain(port federation.ServicePort, instead func()) {
	if r.OnPanic == nil {
		return
	}
	if value := recover(); value != nil {
		r.OnPanic(port.String(), value)
		instead()
	}
}

// keepFallback is the end of a decide that has panicked.
func (r *Router) keepFallback(port federation.ServicePort) {
	d, next, c := r.fallback(&r.w, port, r.state.courses[port])
	if len(d.Candidates) == 0 {
		r.forget(port)
		return
	}
	if _, known := r.decisions[port]; !known {
		r.turn = nil
	}
	if !next.Equal(r.routes[port]) {
		r.routes[port], r.shown = next, nil
		r.changes++
	}
	r.decisions[port], r.state.courses[port], r.timed[port], r.told = d, c, c.due, nil
}

// fallback is a port's last route under today's restrictions. If these forbid one of its targets, or if there is no
// last route, the targets are all exporters that they allow.
func (r *Router) fallback(w *weighing, port federation.ServicePort, was course) (Decision, table.Route, course) {
	exports, egress := w.in.Exports[port.Service], w.in.Egress[port]
	ruling := w.ground.book.rule(port.Service, exports)
	d, out := r.decisions[port], r.routes[port]
	d.Port, d.Consumer, d.Rule, d.Residencies, d.Fence = port, w.in.Self, rulePanicked, ruling.Residencies, ruling.fence(w.in.Members)
	rules := ruling.Rules()
	rules.Resolve(rules.EntryOf(w.in.Self, w.ground.region))
	allowed := r.exporters(w.in, &d, &rules)
	lost := func(last table.Target) bool {
		return !slices.ContainsFunc(allowed, func(c Candidate) bool { return c.In && c.Cluster == last.Cluster })
	}
	if len(out.Tiers) == 0 || slices.ContainsFunc(out.Tiers, func(t table.Tier) bool { return slices.ContainsFunc(t.Targets, lost) }) {
		d.Candidates, d.Shed = allowed, 0
		out.Tiers, out.Forbidden, out.Shed = d.tiers(), d.forbidden(), 0
	}
	out.Port, out.EgressPort, out.Rule, out.Residencies, out.Fence = port, egress.Port, d.Rule, d.Residencies, d.Fence
	out.NeedsCallers, out.Affinity = needsCallers(w.in.Self, exports...), federation.HasAffinity(exports)
	if out.EarlyData = out.EarlyData && earlyData(exports); port.Protocol == "" {
		out.AppProtocol = egress.AppProtocol
	}
	was.due = w.now + panicRetry
	return d, out, was
}

// exporters judges by restrictions alone. Each allowed cluster is a tier: our own first, then the oldest export.
func (r *Router) exporters(in *Inputs, d *Decision, rules *federation.Rules) []Candidate {
	var ins, outs []Candidate
	for _, e := range in.Exports[d.Port.Service] {
		c := Candidate{Cluster: e.Cluster, Region: in.Members[e.Cluster].Region, Order: e.Order, Weight: 1, Reason: r.restriction(in, d, &e)}
		if c.Reason == "" && rules.Excludes(c.Cluster, c.Region) {
			c.Reason = ReasonUnlisted
		}
		switch {
		case !exportsPort(&e, d.Port):
		case c.Reason != "":
			outs = append(outs, c)
		case e.Cluster == in.Self:
			ins = slices.Insert(ins, 0, c)
		default:
			ins = append(ins, c)
		}
	}
	for i := range ins {
		if ins[i].In, ins[i].Tier, ins[i].Reason = true, i, ReasonHealthUnknown; i == 0 {
			ins[i].Share, ins[i].Want = whole, whole
		}
	}
	return append(ins, outs...)
}

// restriction says why an export may not be called, or is empty. One that cannot be evaluated forbids.
func (r *Router) restriction(in *Inputs, d *Decision, e *federation.Export) (why Reason) {
	defer r.contain(d.Port, func() { why = ReasonForbidden })
	switch _, member := in.Members[e.Cluster]; {
	case !member:
		return ReasonNotMember
	case !e.Audience.Admits(in.Self):
		return ReasonAccessDenied
	case e.Headless:
		return ReasonHeadless
	case e.IsStandby() && !d.Fence.On:
		return ReasonAwaitingPolicy
	case len(d.Residencies) > 0 && !permitted(in, d.Residencies, e.Cluster):
		return ReasonForbidden
	case d.Fence.On && d.Fence.Active != e.Cluster:
		return ReasonNotActive
	}
	return ""
}
