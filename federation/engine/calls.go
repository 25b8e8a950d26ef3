package engine

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

const (
	// measureEvery is how often our clients' calls are told to whoever coordinates, while
	// a policy that speaks of them is rolled out.
	measureEvery = 2 * time.Second
	// enoughCalls is how many outcomes within routing.UseWindow a measurement takes: one
	// failure of few says little.
	enoughCalls = 10
)

// measurement is what our clients' calls were last told to be.
type measurement struct {
	at    time.Duration
	calls []federation.ServiceCalls
}

// presence is what the policy store shows of us; the caller holds mu.
func (e *Engine) presence(now time.Duration) federation.Presence {
	rolled := e.rolledOut()
	switch {
	case len(rolled) == 0:
		e.measured = measurement{}
	case e.measured.calls == nil || now-e.measured.at >= measureEvery:
		e.measured = measurement{at: now, calls: e.calls(now, rolled)}
	}
	refusals, all := e.refusals()
	p := federation.Presence{Applied: e.acted, Calls: e.measured.calls, Drills: e.drillReadings(), Refusals: refusals}
	p.Obstacles, p.Faults = e.faultObstacles(), e.faultStatuses()
	if all { // else others would take us for one that follows what we can't tell of
		p.Applied = e.applied(now)
	}
	return p
}

// applied is the store's revision that all our gateways act on.
func (e *Engine) applied(now time.Duration) uint64 {
	if e.unheard(now) {
		return e.acted // a gateway that is on its way to us acts on an older table
	}
	newest := awaited{e.tableRevision, e.table.Version}
	if !e.table.Version.Follows(e.awaited.table) {
		e.awaited = newest // of another reign
	}
	// In a busy federation tables follow each other faster than gateways report them: those that
	// are awaited for one revision are awaited for the next one only after it.
	for range 2 {
		for _, g := range e.gateways {
			if g.connected && !g.report.Applied.Follows(e.awaited.table) {
				return e.acted
			}
		}
		e.acted, e.awaited = e.awaited.revision, newest
	}
	return e.acted
}

// awaited is a revision of the store, and a table that stands for it.
type awaited struct {
	revision uint64
	table    routing.TableVersion
}

// rolledOut are the services whose policies are on their way, or that are drilled, by name.
func (e *Engine) rolledOut() []federation.ServiceName {
	var all [][]federation.ServiceName
	for _, p := range e.state.Policies {
		switch e.state.Rollouts[p.ID].Phase {
		case federation.RolloutProgressing, federation.RolloutPaused:
			all = append(all, e.reached(p))
		}
	}
	var drilled []federation.ServiceName
	for _, r := range e.drillReadings() {
		drilled = append(drilled, r.Service.Service)
	}
	out := inTurn(append(all, drilled), federation.MaxPresenceCalls)
	slices.SortFunc(out, federation.ServiceName.Compare)
	if len(e.drills.orders) > 0 {
		for _, svc := range e.suffering() { // in the room that is left: others decide by those above
			if len(out) < federation.MaxPresenceCalls && !slices.Contains(out, svc) {
				out = append(out, svc)
			}
		}
		slices.SortFunc(out, federation.ServiceName.Compare)
	}
	return out
}

// inTurn takes most services at most, one of each list in turn, none twice.
func inTurn(lists [][]federation.ServiceName, most int) (out []federation.ServiceName) {
	taken := map[federation.ServiceName]bool{}
	for i, more := 0, true; more; i++ {
		more = false
		for _, l := range lists {
			if i >= len(l) {
				continue
			}
			more = true
			if !taken[l[i]] && len(out) < most {
				taken[l[i]] = true
				out = append(out, l[i])
			}
		}
		more = more && len(out) < most
	}
	return out
}

// suffering are the services of which our clients' calls fail, or use up an error budget: a drill
// that we have a part in may be why, though we measure others in it or none. Those with the most
// failures come first.
func (e *Engine) suffering() []federation.ServiceName {
	failed := map[federation.ServiceName]uint32{}
	for _, g := range e.gateways {
		for port, c := range g.report.Calls {
			if g.connected && (c.Failed > 0 || e.View().Burns[port.Service].Fast()) {
				failed[port.Service] += c.Failed
			}
		}
	}
	return slices.SortedFunc(maps.Keys(failed), func(a, b federation.ServiceName) int {
		return cmp.Or(-cmp.Compare(failed[a], failed[b]), a.Compare(b))
	})
}

// reached are the services that a policy speaks of, by name or not.
func (e *Engine) reached(p *federation.Policy) []federation.ServiceName {
	if p.Scope == federation.ScopeName {
		return p.Targets
	}
	out := e.speaksOf(p)
	slices.SortFunc(out, federation.ServiceName.Compare)
	return out
}

// speaksOf are all services that a policy speaks of.
func (e *Engine) speaksOf(p *federation.Policy) []federation.ServiceName {
	if p.Scope == federation.ScopeName {
		return p.Targets
	}
	var out []federation.ServiceName
	for svc, exports := range e.state.Exports {
		if routing.Speaks(p, svc, exports) {
			out = append(out, svc)
		}
	}
	return out
}

// calls sums up what our gateways count of calls to services. It is never nil. What too
// few have called, or a gateway that should count does not tell, is unknown.
func (e *Engine) calls(now time.Duration, services []federation.ServiceName) []federation.ServiceCalls {
	out := make([]federation.ServiceCalls, 0, len(services))
	type sum struct {
		outcomes, failed uint64
		slowest          time.Duration
	}
	ports := map[federation.ServicePort]sum{}
	for _, g := range e.gateways {
		if !g.connected || now-g.heard > reportMaxAge {
			continue
		}
		for port, c := range g.report.Calls {
			s := ports[port]
			ports[port] = sum{s.outcomes + uint64(c.Outcomes), s.failed + uint64(c.Failed), max(s.slowest, c.Slowest)}
		}
	}
	for _, service := range services {
		one := federation.ServiceCalls{Service: service, Burning: e.View().Burns[service].Fast()}
		for port, s := range ports {
			if port.Service != service || s.outcomes < enoughCalls {
				continue
			}
			one.Errors = one.Errors.Worse(share(s.failed, s.outcomes, 1))
			one.Latency = max(one.Latency, s.slowest)
		}
		out = append(out, one)
	}
	return out
}
