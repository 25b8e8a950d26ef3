package reconcile

// This file connects package fence, which decides from the store's content, with the gateways, which enforce.
// The claim is that no two clusters serve a fenced service at once (ADR 33). It rests on three facts, and each
// has its place here:
//
//  1. A gateway serves a fenced port only under a lease. The lease is in the route table (restrict).
//  2. A lease runs from a moment at which the store still held the content that the table was made from
//     (published), and content with another cluster's higher claim gives a lease of 0 (fence.Exporter). So when
//     that cluster reads its claim back, all our leases have begun, and they end within the time that we have stated.
//  3. We state that we are closed only when no gateway of ours can still have a lease (awaitedGateway). The new
//     cluster opens on that statement, or when the time of fact 2 has passed.
//
// Until our export has a statement, our gateways may serve without a lease, so nobody waits us out. The first
// statement therefore needs awaitedGateway too. Only the first active cluster does not wait for the others.
//
// Which cluster should serve is not decided here: routing.Binding picks the policy. In package sim,
// TestPromotions checks the claim, and TestOldManifests that only the last promotion opens a cluster.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// fences is what the leader remembers of fenced services. Each round calls update, restrict and published, in that order.
type fences struct {
	// epoch is the leader term that all of this was learned in. A new term starts from nothing, and waits anew.
	epoch uint64
	// services are those for which a policy names an active cluster, or an export still has a statement that binds us.
	services map[federation.ServiceName]*fenced
	// policies and exports are what services was made from, so that find can skip what has not changed.
	policies []*federation.Policy
	exports  map[federation.ServiceName][]federation.Export
	// watchedSince is the time of the last round without a connection to the store. An exporter may have come and gone unseen before it.
	watchedSince time.Duration
	// statements are what our exports have to say. The export controller reads them from the View.
	statements map[federation.ServiceName]federation.Fence
	// waits say what holds up the statements that others wait for.
	waits map[federation.ServiceName]string
	// leased says that the last table has a port with a lease.
	leased bool
}

// fenced is one service of fences.
type fenced struct {
	policy   *federation.Policy // nil if none names an active cluster
	exporter fence.Exporter
	out      fence.Output
	// primary is the result of the export's primary check while ours is the active cluster and no pod passes, and else nil.
	primary *table.PrimaryResult
	// stepped is false until the first step under this fence and this leader.
	stepped bool
	// table is the version of the first route table that has out's lease; zero until that table is published.
	table table.Version
}

// update decides each service's lease and statement for this round.
func (f *fences) update(r *round, policies []*federation.Policy) {
	if !r.informed() || r.Epoch != f.epoch {
		*f = fences{epoch: r.Epoch, watchedSince: r.now}
	}
	if !r.Store.Client.Connected {
		f.watchedSince = r.now
	}
	f.find(r, policies)
	f.statements, f.waits = nil, nil
	if len(f.services) == 0 {
		return
	}
	f.statements = make(map[federation.ServiceName]federation.Fence, len(f.services))
	f.waits = map[federation.ServiceName]string{}
	in := fence.Inputs{Self: r.self, Synced: !r.stored.Kept, WatchedSince: f.watchedSince}
	for service, one := range f.services {
		in.Active, in.Exports, in.Lifted = federation.Active{}, r.stored.Exports[service], r.lifted(service)
		if one.policy != nil {
			in.Active = one.policy.Active
			in.Active.Paused = in.Active.Paused || one.policy.Replaced(r.stored.Members) || r.storeReplaced
		}
		if wait := one.step(r, service, in); wait != "" {
			f.waits[service] = wait
		}
		if f.statements[service] = one.out.Statement; one.policy == nil && !one.out.Fenced && fence.Stated(in.Exports) == 0 {
			delete(f.services, service)
		}
	}
}

// lifted says whether `causewayctl unfence` has revoked a kept fence of the service.
func (r *round) lifted(service federation.ServiceName) bool {
	return r.Spec != nil && slices.ContainsFunc(r.Spec.Charter.Revoked, func(x federation.Revocation) bool {
		return x.ID() == federation.KeptFenceOf(x.Origin, service)
	})
}

// step asks the exporter twice, at one time and with one store, so the second call changes only the statement.
// The first answer gives the lease. If that has changed, no gateway follows it yet.
// Only if all gateways do follow it, the second call says so, and may then state that we are closed.
// It returns what our first statement or our closing waits for, if anything.
func (f *fenced) step(r *round, service federation.ServiceName, in fence.Inputs) (wait string) {
	own, _ := ownFence(r.self, in.Exports)
	// The primary check guards only the opening. A cluster that serves, under this leader or an earlier one, is not closed
	// while its database elects another primary.
	serves := f.out.Lease > 0 || own.State == federation.FenceHeld && own.Lacks == "" && f.table.Epoch == 0 || !f.stepped && servesUnfenced(r.self, in.Exports)
	f.primary, f.stepped = r.missingPrimary(service, &in), true
	in.Active.Paused = in.Active.Paused || f.primary != nil && !serves
	out := f.exporter.Step(in, r.now)
	if out.Fenced != f.out.Fenced || out.Lease != f.out.Lease {
		f.table = table.Version{}
	}
	wait = r.awaitedGateway(f.table, max(own.Lease, in.Active.Lease))
	if in.Applied = wait == ""; in.Applied {
		out = f.exporter.Step(in, r.now)
	}
	if f.out = out; out.Statement.IsSet() && in.Synced {
		f.out.Statement.Lacks, f.out.Statement.Answer = f.lacks(r, own), ""
		if f.primary != nil {
			f.out.Statement.Answer = f.primary.Answer
		}
	}
	if !out.Fenced || own.State == federation.FenceClosed || own.IsSet() && in.Active.Cluster == r.self {
		return ""
	}
	return wait
}

// servesUnfenced says whether a cluster serves a service that has had no active cluster so far.
func servesUnfenced(self federation.ClusterName, exports []federation.Export) bool {
	return !slices.ContainsFunc(exports, func(e federation.Export) bool { return e.Fence.Term > 0 }) &&
		slices.ContainsFunc(exports, func(e federation.Export) bool { return e.Cluster == self && !e.Fence.IsSet() && !e.IsStandby() })
}

// missingPrimary returns the result of the primary check if ours is the active cluster, and no pod of it passes.
func (r *round) missingPrimary(service federation.ServiceName, in *fence.Inputs) *table.PrimaryResult {
	checked := slices.ContainsFunc(in.Exports, func(e federation.Export) bool {
		return e.Cluster == r.self && e.Properties != nil && e.Properties.HasPrimaryCheck
	})
	if !checked || in.Active.Serving() != r.self {
		return nil
	}
	var last table.PrimaryResult
	for g := range r.Gateways.reporting(r.now) {
		result := g.Report.Checks[service].Primary
		if result.Found {
			return nil
		}
		last.Answer = max(last.Answer, result.Answer)
	}
	return &last
}

// lacks is what the author needs to know to refuse a promotion, and to call one open. was is our last statement.
// It is never empty for a cluster that has claimed and may not serve: the exporter tells by that whether it was
// serving when its policy lost the counter.
func (f *fenced) lacks(r *round, was federation.Fence) federation.FenceLack {
	none, leased := r.Gateways.accepting() == 0, f.out.Lease > 0
	// A new leader hears from its gateways one by one, and they still have the last leader's lease.
	takingOver := r.awaitsGateway() || !none && was.State == federation.FenceHeld && r.now-r.LeaderSince < f.out.Lease
	switch {
	case leased && r.leaseWithheld:
		return federation.LacksLease
	case leased && r.aGatewayFollows(f.table):
		return ""
	case leased && takingOver:
		return was.Lacks
	case none && (!r.awaitsGateway() || was.Lacks == federation.LacksGateway):
		return federation.LacksGateway
	case f.out.Statement.State == federation.FenceClosed:
		return ""
	case f.primary != nil && !leased && f.out.Statement.State == federation.FenceHeld:
		return federation.LacksPrimary
	}
	return federation.LacksLease
}

func ownFence(self federation.ClusterName, exports []federation.Export) (statement federation.Fence, stated bool) {
	for i := range exports {
		if exports[i].Cluster == self {
			return exports[i].Fence, exports[i].Fence.IsSet()
		}
	}
	return statement, false
}

// find adds the services that have become fenced, and gives each service the policy that binds it.
func (f *fences) find(r *round, policies []*federation.Policy) {
	samePolicies := len(policies) == len(f.policies) && (len(policies) == 0 || &policies[0] == &f.policies[0])
	if f.services == nil {
		f.services = map[federation.ServiceName]*fenced{}
	}
	add := func(service federation.ServiceName) *fenced {
		if f.services[service] == nil {
			f.services[service] = &fenced{}
		}
		return f.services[service]
	}
	if !samePolicies {
		for _, one := range f.services {
			one.policy = nil
		}
		for _, p := range policies {
			for i := 0; p.Active.IsSet() && i < len(p.Targets); i++ {
				one := add(p.Targets[i])
				one.policy = routing.Binding(one.policy, p)
			}
		}
	}
	if !federation.SameMap(f.exports, r.stored.Exports) {
		for service, exports := range r.stored.Exports {
			if _, stated := ownFence(r.self, exports); stated || fence.Stated(exports) > 0 {
				add(service)
			}
		}
	}
	f.policies, f.exports = policies, r.stored.Exports
}

// awaitedGateway says why a gateway of ours may have a lease from a table before version (fact 3); "" if none can. A gateway is
// safe if it has reported that version, or if it has been without an operator for a whole lease. The second case
// includes those that only an earlier leader knew, so a new leader first waits for one lease.
func (r *round) awaitedGateway(version table.Version, lease time.Duration) string {
	if version.Epoch == 0 {
		return "the operator has yet to publish the route table"
	}
	if r.now-r.LeaderSince < fence.Expiry(lease) {
		return fmt.Sprintf("a new leading operator waits for one lease of %s", lease)
	}
	var behind []string
	for instance, g := range r.Gateways {
		if !g.Report.Applied.Follows(version) && (g.Connected || r.now-g.Gone < fence.Expiry(lease)) {
			behind = append(behind, instance)
		}
	}
	if len(behind) == 0 {
		return ""
	}
	first := slices.Min(behind)
	if r.Gateways[first].Connected {
		return fmt.Sprintf("gateway %s has not applied the route table (delete its pod if that lasts)", first)
	}
	return fmt.Sprintf("gateway %s has disconnected, and may hold a lease for up to %s", first, lease)
}

// aGatewayFollows says whether a gateway that takes clients has applied version or a later table.
func (r *round) aGatewayFollows(version table.Version) bool {
	for report := range r.Gateways.connected() {
		if version.Epoch != 0 && !report.Draining && report.Applied.Follows(version) {
			return true
		}
	}
	return false
}

// restrict writes each fenced port's lease into a table that is not published yet (fact 1). A lease of 0 closes the port.
func (f *fences) restrict(t *table.Table) {
	if len(f.services) == 0 {
		return
	}
	t.Served = maps.Clone(t.Served)
	for port, served := range t.Served {
		one := f.services[port.Service]
		if one == nil || !one.out.Fenced {
			continue
		}
		if served.Fence = (table.Fence{On: true, Lease: one.out.Lease}); one.policy != nil {
			served.Fence.Policy = one.policy.ID
		}
		t.Served[port] = served
		if health, has := t.ServiceHealth[port.Service]; has && one.out.Lease == 0 {
			t.ServiceHealth[port.Service] = table.ServiceHealth{Reason: string(routing.ReasonNotActive)}
		} else if health == drained { // no other cluster can take over
			t.ServiceHealth[port.Service] = lastResort
		} else if health == degradedLeft {
			t.ServiceHealth[port.Service] = degradedServing
		}
	}
}

// published notes the version of the table that restrict has seen in this round, and returns the moment from which
// the gateways may count their leases (fact 2). That is when the store was last asked for a proof, and answered with
// the very revision that the table was made from. It is 0, which renews nothing, if there is no such proof.
func (f *fences) published(r *round, version table.Version) (confirmed time.Duration) {
	f.leased = false
	for _, one := range f.services {
		if f.leased = f.leased || one.out.Lease > 0; one.table.Epoch == 0 {
			one.table = version
		}
	}
	client := r.Store.Client
	if !f.leased || !client.Synced || r.stored.Kept || client.Revision != r.stored.Revision {
		return 0
	}
	return max(0, r.Store.Asked-client.Age)
}
