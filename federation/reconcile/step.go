package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// State is what an operator remembers from one round to the next.
type State struct {
	cfg        Config
	exporter   exporter
	access     accessCache
	health     healthCache
	verdicts   map[federation.ClusterName]liveness.Held
	relays     map[federation.ClusterName][]federation.ClusterName
	policies   policyCache
	drains     drainClock
	routes     routes
	rulesWait  rulesWait
	degraded   degradations
	budgets    budgets
	progress   progress
	gates      gateClock
	failovers  failovers
	recoveries recoveries
	advised    advised
	matrix     matrix
	fences     fences
	standing   storeStanding
	moves      moves
	holds      holds
	diagnoses  diagnoses

	exportFilter exportFilter
	kept         keptResidencies
	succession   succession
	agreement    agreement
}

// NewState returns the state of an operator that has just started.
func NewState(cfg Config) *State { return &State{cfg: cfg, drains: drainClock{}} }

// Output is what a driver has to deliver after a round.
type Output struct {
	// Table is for the gateways; nil if they have it already, or if none may be published.
	Table *table.Table
	// Confirmed is when the store last stood by the table in force, View.Table. It renews the gateways' leases; 0 is never.
	Confirmed time.Duration
	// Presence is for the policy store; zero outside a federation.
	Presence federation.Presence
	View     *View
	// Failovers are the ports whose traffic has moved in this round.
	Failovers []Failover
	// Recovered are the failovers whose recovery has ended in this round.
	Recovered []FailoverEvent
	// AdviceChanged says that the mode Advise holds back the moves of other ports than before.
	AdviceChanged bool
	// Looks are for the gateways: all that they have yet to answer.
	Looks []federation.Order
}

// Step does one round, and updates s in place: with 10,000 services only what has changed is decided
// again. now is the driver's monotonic clock. exchange, which is nil without gossip, is called once before
// anything is decided, so that peers hear of our endpoints without waiting for our own routes.
func (s *State) Step(in Inputs, now time.Duration, exchange Exchange) Output {
	r := s.begin(in, now)
	if !r.informed() {
		s.failovers = failovers{}
	}
	paths := in.Gateways.paths(now)
	s.drains.recall(r.stored.Drains, r.stored.DrainsSeen, in.Wall, now)
	drains := s.drains.hold(r.stored.Drains, in.Spec, now)
	for i, d := range drains {
		seen, known := r.stored.DrainsSeen[d.ID]
		if drains[i].Since = seen; known && d.For > 0 {
			drains[i].Ends = seen.Add(d.For)
		}
	}
	s.exporter.zones.update(r, inForceDrains(drains), s.exporter.last)
	offer, own := s.exporter.health(r)
	s.access.update(r, offer, s.kept.last)
	// A new leader that spoke before its endpoints were looked up would tell everybody that none is ready.
	loaded := r.informed() && (offer.complete || now-in.LeaderSince > s.cfg.LoadTimeout)
	links := ownLinks(r, paths)
	if exchange != nil && in.Spec != nil {
		a := Announcement{Peers: in.Spec.GossipPeers(r.stored), Links: links, APIServerLost: in.APIServerLost || in.LeaseLost, Silent: silentPeers(paths)}
		a.Recovery = s.standing.latest(r)
		if loaded {
			a.Health = offer.told(s.exporter.damped(r, own))
		}
		r.Peers = exchange(a)
		r.Peers.Untold = slices.Concat(r.Peers.Untold, offer.untold)
	}

	news := s.health.update(r.Peers.News, r.self, own, r.stored.Exports, now)
	s.verdicts = liveness.Judge(evidence(r, paths), s.verdicts, now)
	s.relays = r.Gateways.relays(s.relays, now)
	s.policies.update(r, s.exportFilter.rules)
	s.standing.update(r)
	r.storeReplaced, r.leaseWithheld = s.standing.replaced(), s.standing.reason != ""
	s.fences.update(r, s.policies.Followed)
	s.moves.kept.update(r, &s.moves.looks)

	var out Output
	var decisions map[federation.ServicePort]routing.Decision
	if r.informed() {
		decisions = s.routes.decide(r, s.routingInputs(r, offer, drains), news)
	} else {
		s.routes.reset()
	}
	decisions = s.degraded.update(r, decisions)
	if s.updateHolds(r, paths) { // they need the decisions, and no table may go out without them
		decisions = s.degraded.update(r, s.routes.decide(r, s.routingInputs(r, offer, drains), routing.News{}))
	}
	if loaded && in.Epoch != 0 && in.Local.Egress != nil && !s.access.access.Pending && !s.holds.awaited && !in.Local.Residency.pending(in.Epoch) && s.rulesWait.over(r, &s.fences) {
		out.Table = s.routes.nextTable(r, s.access.rules, offer, &s.fences, &s.degraded.evidence)
		if confirmed := s.fences.published(r, s.routes.table.Version); s.standing.grants() {
			out.Confirmed = confirmed
		}
	} else {
		s.routes.http = httpRouter{}
	}
	s.budgets.update(r, s.policies.Followed, &s.routes.router)
	if in.Spec != nil {
		out.Presence = s.presence(r)
	}
	if loaded && in.Epoch != 0 {
		out.Presence.Moves, out.Looks = s.moveReport(r, offer)
	} else if in.Epoch != 0 {
		out.Presence.Moves.Checks = s.moves.looks.kept(r)
	}
	changes := s.routes.router.Changes() + s.degraded.changes
	out.Failovers = s.failovers.look(decisions, changes)
	out.Recovered = s.recoveries.update(r, out.Failovers, s.routes.table.Version, paths)
	out.AdviceChanged = s.advised.look(decisions, changes)
	out.View = s.view(r, links)
	out.View.Own, out.View.Drains, out.View.Decisions = own, drains, decisions
	out.View.AbsentChecks = s.moves.kept.absent
	out.View.Diagnoses = s.diagnoses.update(r, out.View)
	return out
}

func (s *State) routingInputs(r *round, offer *offer, drains []HeldDrain) routing.Inputs {
	return routing.Inputs{
		Self: r.self, Federation: r.Spec.Federation,
		Members: r.stored.Members, Exports: r.stored.Exports, Policies: s.policies.routed, PolicyAge: s.policies.age(r.now),
		Health: s.health.records, Read: s.health.read, Verdicts: s.verdictsAt(r.now), Relays: s.relays,
		Egress: r.Local.Egress, PodEgress: r.Local.PodEgress, Served: offer.ports,
		Drains: inForceDrains(drains), Holds: s.holds.current, Locations: r.Spec.attested(r.stored.Members), Bundles: r.Spec.Bundles,
		Operators: []table.Operator{{Name: s.cfg.Replica, GossipAddress: s.cfg.GossipAddress, Leader: true}},
	}
}

func (s *State) verdictsAt(now time.Duration) map[federation.ClusterName]federation.Verdict {
	out := make(map[federation.ClusterName]federation.Verdict, len(s.verdicts))
	for name, h := range s.verdicts {
		out[name] = h.Verdict(now)
	}
	return out
}

func (s *State) view(r *round, links []federation.Leg) *View {
	c := r.Connections
	v := &View{
		Configured: r.Spec != nil, Leading: r.Epoch != 0, Epoch: r.Epoch, APIServerLost: r.APIServerLost, LeaseLost: r.LeaseLost,
		StoreSynced: c.StoreSynced, Store: c.Store, Gossip: c.Gossip, NameConflict: c.NameConflict, Registration: c.Registration, CallersUnknown: c.CallersUnknown,
		Revision: r.stored.ContentRevision, Exports: r.stored.Exports, Drills: r.stored.Drills, DrillRuns: r.stored.DrillRuns, Presence: r.stored.Presence, Holds: s.holds.current, HoldRecord: s.holds.record, Unheld: s.holds.unheld,
		Policies: s.policies.Held, Gateways: r.Gateways.views(r.Spec, r.now), Table: s.routes.table.Version,
		RecordAges: s.health.ages(), Untold: r.Peers.Untold, Burns: s.budgets.burns, Responses: s.budgets.responses, Failovers: s.recoveries.events,
		Access: s.access.access, Fences: s.fences.statements, FenceWaits: s.fences.waits, Checks: s.exporter.checks, HTTPRouting: s.routes.http.current,
	}
	if r.Spec == nil {
		return v
	}
	s.exporter.zones.current.show(v.Gateways)
	v.Self, v.NoAuthor, v.Locations = r.self, !r.Spec.MayAuthor(r.self), r.Spec.Locations
	v.Authors, v.Charter, v.Steward = r.Spec.Authors, r.Spec.Charter, r.Spec.Steward(r.stored)
	v.NoNewFence, v.Unpublished = r.Spec.noNewFence(r.stored), s.policies.unpublished
	v.Revoked, v.Disagreements = s.succession.revoked, s.agreement.disagreements(r)
	s.exportFilter.show(v, r)
	v.Admissions, v.Removed = r.Spec.Admissions, r.stored.Removed
	v.RefusedBy, v.Gossip.Alive = refusedBy(r), alivePeers(r)
	v.FlatPodNetwork, v.ForbiddenPods = r.Spec.FlatPodNetwork, s.routes.router.ForbiddenPods()
	v.Members = slices.Grow(v.Members, len(r.stored.Members))
	for _, m := range r.stored.Members {
		mv := MemberView{Member: m, Self: m.Name == r.self, Verdict: s.verdicts[m.Name].Verdict(r.now)}
		_, mv.Present = r.stored.Presence[m.Name]
		if via := s.relays[m.Name]; mv.Verdict.Kind.Dead() && len(via) > 0 {
			mv.Via, mv.Verdict.Cause = via, fmt.Sprintf("reached via %s; %s", via[0], mv.Verdict.Cause)
		}
		mv.Advertised = r.Peers.Advertised[m.Name]
		_, mv.DialsUs = r.Peers.APIServers[m.Name] // it is said only on a peer's own link
		if mv.Self {
			mv.Verdict = federation.Verdict{Kind: federation.Reachable, Cause: "this cluster"}
		}
		v.Members = append(v.Members, mv)
	}
	slices.SortFunc(v.Members, func(a, b MemberView) int { return cmp.Compare(a.Name, b.Name) })
	s.standing.show(v, r, s.fences.leased)
	s.matrix.refresh(r.now, len(r.stored.Members), func() []federation.Leg { return allLinks(r.self, r.stored.Members, links, r.Peers) })
	v.Legs, v.LegsAge = s.matrix.links, r.now-s.matrix.made
	return v
}

// begin returns a round whose store state has only the exports that count, nothing that is revoked, and what is inherited or kept.
func (s *State) begin(in Inputs, now time.Duration) *round {
	in.Store.State = s.kept.apply(in.Spec, s.exportFilter.apply(in.Spec, s.succession.apply(in.Spec, in.Store.State)))
	return newRound(s.cfg, in, now)
}

func newRound(cfg Config, in Inputs, now time.Duration) *round {
	r := &round{Inputs: in, cfg: cfg, now: now, stored: in.Store.State}
	if in.Spec != nil {
		r.self = in.Spec.Cluster
	}
	if r.stored == nil {
		r.stored = &policystore.State{}
	}
	return r
}

// DrillInputs is what the drill coordinator decides from. Later rounds do not change it.
func (s *State) DrillInputs(in Inputs, now time.Duration) drill.Inputs {
	r := s.begin(in, now)
	out := drill.Inputs{
		Self: r.self, Standing: r.stored.Drills, Runs: r.stored.DrillRuns, Members: r.stored.Members, Presence: r.stored.Presence,
		Drills:   slices.DeleteFunc(slices.Clone(r.stored.Drills), func(d federation.Drill) bool { return !r.Spec.MayAuthor(d.Origin) }),
		Verdicts: s.verdictsAt(now), Wall: in.Wall,
	}
	if out.Pending() {
		out.World, _ = s.Fleet()
		out.World.InForce = nil // the pre-flight takes the policies in force here for every cluster's
	}
	return out
}

// movesEvery is the interval between rebuilds of the MoveReport. A finished destination check triggers one immediately.
const movesEvery = time.Second

// moveReport returns the report to publish in this member's Presence, and the destination checks that its gateways must run.
func (s *State) moveReport(r *round, offer *offer) (federation.MoveReport, []federation.Order) {
	m := &s.moves
	orders, answered := m.looks.update(r, offer.ports, &s.policies)
	if r.now >= m.next || !slices.Equal(answered, m.report.Looked) {
		m.looks.renew(r, offer.ports)
		gateways := r.Gateways.views(r.Spec, r.now)
		requests := (&View{Gateways: gateways}).requests()
		m.calls.update(r, &s.routes.router, requests)
		m.next, m.report = r.now+movesEvery, federation.MoveReport{
			Looked: answered, Checks: m.looks.findings(r, offer.ports), Pods: testedPods(r, offer.ports),
			Calls: asFirstTold(m.calls.findings(s.degraded.decisions, faultFinder{round: r, evidence: &s.degraded.evidence}, gateways), m.report.Calls, r.Wall),
		}
		m.report.DrainsAt, m.report.Remainders = remainders(r, s.degraded.decisions, requests)
	}
	m.report.Looks, m.report.Holds, m.report.Ended = m.looks.requested(r), s.holds.told, s.holds.ended.told
	return m.report, orders
}

// Fleet is a copy of what the last round decided from, for routing.Simulate; later rounds do not change
// it. ok is false if nothing has been decided.
func (s *State) Fleet() (fleet routing.Fleet, ok bool) {
	last := s.routes.last
	if last == nil {
		return routing.Fleet{}, false
	}
	fleet = routing.Fleet{Inputs: s.routes.inputs, State: s.routes.router.State(), Now: last.now, Legs: s.matrix.links, Rates: ratesOf(last.stored.Presence)}
	fleet.Inputs.Health, fleet.Inputs.Read = s.health.snapshot(), nil
	published := policystore.State{Policies: last.Spec.admitted(last.stored.Policies), Rollouts: last.stored.Rollouts}
	unpublished := s.policies.unpublished
	fleet.InForce = func(m federation.Member) []*federation.Policy {
		followed := Holdings{}.Next(published, m).Followed
		if m.Name == last.self && len(unpublished) > 0 {
			return slices.Concat(followed, unpublished)
		}
		return followed
	}
	return fleet, true
}

// World is Fleet for plan.Make.
func (s *State) World() (world plan.World, ok bool) {
	fleet, ok := s.Fleet()
	if !ok {
		return plan.World{}, false
	}
	last := s.routes.last
	return plan.World{
		Inputs: fleet.Inputs, State: fleet.State, Now: fleet.Now, InForce: fleet.InForce, Legs: fleet.Legs,
		Published: last.Spec.admitted(last.stored.Policies), Locations: last.Spec.Locations,
		Rates: fleet.Rates, Presence: withAbsent(last.stored.Presence, s.moves.kept.absent), Runs: last.stored.DrillRuns,
	}, true
}

// Explain decides the chosen ports again, with fresh ages, and keeps nothing of it; nil chooses all.
// It includes the ports that access rules keep us from importing. ok is false if nothing has been decided.
func (s *State) Explain(only func(federation.ServicePort) bool) (decisions []routing.Decision, ok bool) {
	if s.routes.last == nil || s.routes.inputs.Egress == nil {
		return nil, false
	}
	for port := range s.routes.router.Decisions() {
		if only != nil && !only(port) {
			continue
		}
		if d, ok := s.routes.router.Explain(port); ok {
			decisions = append(decisions, s.degraded.apply(d))
		}
	}
	return append(decisions, s.routes.router.ExplainDenied(only)...), true
}
