package reconcile

import (
	"maps"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/internal/fence"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

// fences has the services that have an active cluster, or of which our export still has a statement.
type fences struct {
	epoch    uint64
	services map[federation.ServiceName]*fenced
	// policies and exports are those that services was made from.
	policies []*federation.Policy
	exports  map[federation.ServiceName][]federation.Export
	// watchedSince is the last round without a connection to the store.
	watchedSince time.Duration
	// statements are for the View; nil is none.
	statements map[federation.ServiceName]federation.Fence
}

type fenced struct {
	policy   *federation.Policy // nil once none names an active cluster
	exporter fence.Exporter
	out      fence.Output
	// table is the first one with out's lease; zero until it is published.
	table routing.TableVersion
}

func (f *fences) update(r *round, policies []*federation.Policy) {
	if !r.informed() || r.Epoch != f.epoch {
		*f = fences{epoch: r.Epoch, watchedSince: r.now}
	}
	if !r.Store.Client.Connected {
		f.watchedSince = r.now
	}
	f.find(r, policies)
	f.statements = nil
	if len(f.services) == 0 {
		return
	}
	f.statements = make(map[federation.ServiceName]federation.Fence, len(f.services))
	in := fence.Inputs{Self: r.self, Synced: !r.stored.Kept, WatchedSince: f.watchedSince, MayLift: true}
	for _, m := range r.stored.Members {
		in.MayLift = in.MayLift && m.Fences
	}
	for service, one := range f.services {
		if in.Active, in.Exports = (federation.Active{}), r.stored.Exports[service]; one.policy != nil {
			in.Active = one.policy.Active
		}
		one.step(r, in)
		if f.statements[service] = one.out.Statement; one.policy == nil && !one.out.Fenced {
			delete(f.services, service)
		}
	}
}

// step first asks for the lease, because whether the gateways follow it depends on that.
func (f *fenced) step(r *round, in fence.Inputs) {
	out := f.exporter.Step(in, r.now)
	if out.Fenced != f.out.Fenced || out.Lease != f.out.Lease {
		f.table = routing.TableVersion{}
	}
	own, _ := ownFence(r.self, in.Exports)
	if in.Applied = r.gatewaysFollow(f.table, max(own.Lease, in.Active.Lease)); in.Applied {
		out = f.exporter.Step(in, r.now)
	}
	f.out = out
}

func ownFence(self federation.ClusterName, exports []federation.Export) (statement federation.Fence, stated bool) {
	for i := range exports {
		if exports[i].Cluster == self {
			return exports[i].Fence, exports[i].Fence.IsSet()
		}
	}
	return statement, false
}

// find brings the set of services and their policies up to date.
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
				if one := add(p.Targets[i]); one.policy == nil { // the oldest binds, as in routing.Rule
					one.policy = p
				}
			}
		}
	}
	if !federation.SameMap(f.exports, r.stored.Exports) {
		for service, exports := range r.stored.Exports {
			if _, stated := ownFence(r.self, exports); stated {
				add(service)
			}
		}
	}
	f.policies, f.exports = policies, r.stored.Exports
}

// gatewaysFollow says whether no gateway of ours can have a lease from before a table. One that this leader
// has never heard of may have one from an earlier leader.
func (r *round) gatewaysFollow(version routing.TableVersion, lease time.Duration) bool {
	if version.Epoch == 0 || r.now-r.LeaderSince < fence.Expiry(lease) {
		return false
	}
	for _, g := range r.Gateways {
		if !g.Report.Applied.Follows(version) && (g.Connected || r.now-g.Gone < fence.Expiry(lease)) {
			return false
		}
	}
	return true
}

// restrict puts the fences into a table that is not published yet.
func (f *fences) restrict(t *routing.Table) {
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

// published notes the table in force, which restrict has seen in this round. It returns the moment at which
// the store last confirmed the content of that table, or 0 if that is unknown or no lease needs it.
func (f *fences) published(r *round, version routing.TableVersion) (confirmed time.Duration) {
	leased := false
	for _, one := range f.services {
		if leased = leased || one.out.Lease > 0; one.table.Epoch == 0 {
			one.table = version
		}
	}
	client := r.Store.Client
	if !leased || !client.Synced || r.stored.Kept || client.Revision != r.stored.Revision {
		return 0
	}
	return max(0, r.Store.Asked-client.Age)
}

// ClusterRefusal is why a policy that names clusters is not accepted; the zero value is none.
type ClusterRefusal = fence.Refusal

// RefuseClusters checks the clusters that a new version of a policy names.
func (v *View) RefuseClusters(version *federation.PolicyVersion) ClusterRefusal {
	if len(version.NamedClusters()) == 0 {
		return ClusterRefusal{}
	}
	w := fence.World{Members: map[federation.ClusterName]federation.Member{}, Exports: v.Exports, Policies: v.InForce(), NoReadyPod: v.noReadyPod}
	away := map[federation.ClusterName]bool{}
	for _, m := range v.Members {
		w.Members[m.Name], away[m.Name] = m.Member, !m.Present
	}
	w.Away = func(c federation.ClusterName) bool { return away[c] }
	return w.Refuse(version)
}

func (v *View) noReadyPod(cluster federation.ClusterName, service federation.ServiceName) (none bool) {
	for port, d := range v.Decisions {
		for i := 0; port.Service == service && i < len(d.Candidates); i++ {
			if c := &d.Candidates[i]; c.Cluster == cluster && c.HealthKnown {
				if c.Ready > 0 {
					return false
				}
				none = true
			}
		}
	}
	return none
}

// FencePending says what keeps a cluster from being the only one that may serve a service; "" is nothing.
func (v *View) FencePending(service federation.ServiceName, active federation.ClusterName) string {
	return fence.Pending(active, v.Exports[service])
}
