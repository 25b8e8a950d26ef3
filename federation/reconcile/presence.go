package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

const (
	// measureEvery is how often our clients' calls are reported to the coordinator during a rollout or drill.
	measureEvery = 2 * time.Second
	// enoughCalls is the least number of outcomes within table.UseWindow that makes a measurement.
	enoughCalls = 10
)

// progress is what coordinators were last told of this cluster.
type progress struct {
	calls      []federation.ServiceCalls
	measuredAt time.Duration
	rates      callRates
	drills     drillReports
	// applied is the store's revision that all our gateways follow.
	applied uint64
	// pending is the next revision, which they follow once they have applied pendingTable.
	pending      uint64
	pendingTable table.Version
}

// presence is what this cluster shows of itself in the policy store.
func (s *State) presence(r *round) federation.Presence {
	p := &s.progress
	readings := p.drills.readings(r)
	switch watched := s.watchLists(r, readings); {
	case len(watched) == 0:
		p.calls = nil
	case p.calls == nil || r.now-p.measuredAt >= measureEvery:
		p.calls, p.measuredAt = measureCalls(r, watchedServices(watched), s.budgets.burns, s.routes.router.Decisions()), r.now
		measured := slices.Clone(p.calls)
		countAvoided(p.calls, r, &s.routes.router)
		countDegraded(p.calls, r, s.degraded.decisions, &s.moves.calls)
		s.moves.calls.countWorse(p.calls, r)
		markLoneFailures(p.calls, measured, r)
		p.calls = worstCalls(p.calls, watched)
	}
	refusals, complete := s.refusals(r)
	if complete { // else we would seem to follow a policy that we refuse
		p.advance(r, s.routes.revision, s.routes.table.Version)
	}
	s.agreement.update(r)
	scopes := p.drills.scopes(r, &s.routes.table)
	readings, scopes = drill.Report(readings, scopes, r.stored.DrillRuns, r.stored.Members)

	return federation.Presence{
		Authors: s.agreement.authors, Locations: s.agreement.locations, Rates: p.rates.update(r, s.diagnoses.report),
		Applied: p.applied, Calls: s.budgets.withBurning(p.calls), Drills: readings, Refusals: refusals, Obstacles: faultObstacles(r), Faults: faultStatuses(r),
		DrillScopes: scopes,
		Unaccepted:  r.Local.Unaccepted[:min(len(r.Local.Unaccepted), federation.MaxUnaccepted)],
	}
}

// advance moves applied towards revision, for which table stands.
func (p *progress) advance(r *round, revision uint64, table table.Version) {
	if r.awaitsGateway() {
		return // that gateway follows an older table
	}
	if !table.Follows(p.pendingTable) { // it is of another leader term
		p.pending, p.pendingTable = revision, table
	}
	// In a busy federation tables change faster than gateways report them, so the newest one is
	// awaited only once the pending one has arrived.
	for range 2 {
		for report := range r.Gateways.connected() {
			if !report.Applied.Follows(p.pendingTable) {
				return
			}
		}
		p.applied, p.pending, p.pendingTable = p.pending, revision, table
	}
}

func underWay(r federation.Rollout) bool {
	return r.Phase == federation.RolloutProgressing || r.Phase == federation.RolloutPaused
}

// roundRobin takes up to limit services, one of each list in turn, none twice.
func roundRobin(lists [][]federation.ServiceName, limit int) (out []federation.ServiceName) {
	taken := map[federation.ServiceName]bool{}
	for i, more := 0, true; more; i++ {
		more = false
		for _, l := range lists {
			if i >= len(l) {
				continue
			}
			more = true
			if !taken[l[i]] && len(out) < limit {
				taken[l[i]] = true
				out = append(out, l[i])
			}
		}
		more = more && len(out) < limit
	}
	return out
}

// failing are the services whose calls fail here or burn an error budget, those with the most failures
// first. A drill may be the cause although it measures other services.
func failing(r *round, burns map[federation.ServiceName]routing.Burn) []federation.ServiceName {
	failed := map[federation.ServiceName]uint32{}
	for report := range r.Gateways.connected() {
		for port, c := range report.Calls {
			if c.Failed > 0 || burns[port.Service].Fast() {
				failed[port.Service] += c.Failed
			}
		}
	}
	return slices.SortedFunc(maps.Keys(failed), func(a, b federation.ServiceName) int {
		return cmp.Or(-cmp.Compare(failed[a], failed[b]), a.Compare(b))
	})
}

// selected are the services that a policy applies to, in a fixed order.
func selected(r *round, p *federation.Policy) []federation.ServiceName {
	if p.Scope == federation.ScopeName {
		return p.Targets
	}
	var out []federation.ServiceName
	for svc, exports := range r.stored.Exports {
		if routing.Speaks(p, svc, exports) {
			out = append(out, svc)
		}
	}
	slices.SortFunc(out, federation.ServiceName.Compare)
	return out
}

// measureCalls sums up our gateways' counts for some sorted services. It is never nil. With too few calls the
// error rate is unknown.
func measureCalls(r *round, services []federation.ServiceName, burns map[federation.ServiceName]routing.Burn, decisions map[federation.ServicePort]routing.Decision) []federation.ServiceCalls {
	type sum struct {
		outcomes, failed uint64
		slowest          time.Duration
	}
	ports := map[federation.ServicePort]sum{}
	for g := range r.Gateways.reporting(r.now) {
		for port, c := range g.Report.Calls {
			if decisions[port].Objectives.Responses {
				c.Slowest = max(c.Slowest, c.SlowestResponse)
			}
			s := ports[port]
			ports[port] = sum{s.outcomes + uint64(c.Outcomes), s.failed + uint64(c.Failed), max(s.slowest, c.Slowest)}
		}
	}
	out := make([]federation.ServiceCalls, 0, len(services))
	for _, service := range services {
		out = append(out, federation.ServiceCalls{Service: service, Burning: burns[service].Fast()})
	}
	for port, s := range ports {
		if i := indexOfService(out, port.Service); i >= 0 && s.outcomes >= enoughCalls {
			out[i].Errors, out[i].Latency = out[i].Errors.Worse(share(s.failed, s.outcomes, 1)), max(out[i].Latency, s.slowest)
		}
	}
	return out
}

// refusals are the policies that we have read and do not follow. Without them a rollout would count this
// cluster as a success. all is false if the limit has cut off one that a rollout waits for.
func (s *State) refusals(r *round) (out []federation.Refusal, all bool) {
	found := map[federation.PolicyID]federation.Refusal{}
	waits := map[federation.PolicyID]bool{} // a rollout waits for our answer
	for id, refused := range r.stored.Refused {
		found[id] = federation.Refusal{Policy: id, Reason: federation.RefusedInvalid, Message: refused.Why}
		waits[id] = refused.Rollout
	}
	for _, p := range r.stored.Policies {
		if _, invalid := found[p.ID]; !invalid && !r.Spec.MayAuthor(p.Signer()) {
			found[p.ID] = federation.Refusal{Policy: p.ID, Reason: federation.RefusedNoAuthority, Message: fmt.Sprintf("%s is not among spec.authority.authors here", p.ID.Origin)}
		}
	}
	for id, record := range r.stored.Rollouts {
		if !underWay(record) {
			continue
		}
		waits[id] = true
		if _, refused := found[id]; refused {
			continue
		}
		if by := s.overruled(r, id, record.To); by != nil {
			found[id] = federation.Refusal{Policy: id, Reason: federation.RefusedConflict, Message: fmt.Sprintf("policy %s takes precedence for every service that this one selects", by.ID)}
		}
	}
	out = slices.SortedFunc(maps.Values(found), func(a, b federation.Refusal) int {
		if waits[a.Policy] != waits[b.Policy] {
			return map[bool]int{true: -1, false: 1}[waits[a.Policy]]
		}
		return cmp.Compare(a.Policy.String(), b.Policy.String())
	})
	if len(out) <= federation.MaxRefusals {
		return out, true
	}
	return out[:federation.MaxRefusals], !waits[out[federation.MaxRefusals].Policy]
}

// overruled returns a policy that takes precedence over a generation of another that is in force here.
// It is nil if a setting of that one holds for any service, or selects none that is exported. Defaults of the
// federation are not overruled by narrower policies.
func (s *State) overruled(r *round, id federation.PolicyID, generation int64) (by *federation.Policy) {
	at := slices.IndexFunc(s.policies.Held, func(h *HeldPolicy) bool { return h.ID == id })
	if at < 0 || !s.policies.Held[at].Holds || s.policies.Held[at].Version.Generation != generation {
		return nil // its wave has not come here
	}
	p := s.policies.Held[at].InForce()
	if p.OnlyResidency() {
		return nil // residency applies whichever policy decides
	}
	alone := []*federation.Policy{p}
	for _, svc := range selected(r, p) {
		if len(routing.Rule(alone, svc, r.stored.Exports[svc]).Policies) == 0 {
			continue
		}
		contest := s.routes.router.Ruling(svc).Contest(p)
		if contest.Applies {
			return nil
		}
		winner := cmp.Or(contest.Rival, contest.Narrower)
		if (p.Scope != federation.ScopeFederation || winner.Scope == p.Scope) && (by == nil || winner.Order < by.Order) {
			by = winner
		}
	}
	return by
}
