package reconcile

import (
	"fmt"
	"iter"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Fencing answers from a View which cluster may serve a service that has an active cluster, and whether a promotion may begin.
type Fencing struct{ *View }

// RefusePolicy checks the clusters that a policy's new version names.
func (v Fencing) RefusePolicy(p *federation.Policy) fence.Refusal {
	if len(p.NamedClusters()) == 0 {
		return fence.Refusal{}
	}
	return v.fenceWorld().Refuse(p)
}

// PlacePromotion sets Active.Halted and ActiveInstance of a policy that is made from a spec. It says why the policy is
// older than the promotion in force; "" if it is not.
func (v Fencing) PlacePromotion(p *federation.Policy) (stale string) {
	if !p.Active.IsSet() {
		return ""
	}
	w := v.fenceWorld()
	w.Place(p)
	return w.Stale(p)
}

// FenceNeeded says whether a policy is a kept fence that must stay.
func (v Fencing) FenceNeeded(p *federation.Policy) bool {
	_, kept := p.ID.KeptFence()
	return kept && fence.Needed(p, v.InForce())
}

// FencePending says what keeps a cluster from being the only one that may serve a service; "" is nothing.
func (v Fencing) FencePending(service federation.ServiceName, active federation.ClusterName) string {
	pending := fence.Pending(active, v.Exports[service])
	if pending != "" && v.members()[active].APIServerLost {
		return fmt.Sprintf("%s; the operator of %s cannot write to its API server, and opens the service only when it can: see `causewayctl check` there", pending, active)
	}
	for i := 0; pending != "" && i < len(v.Exports[service]); i++ {
		if e := &v.Exports[service][i]; e.Fence.State == federation.FenceHeld && v.members()[e.Cluster].APIServerLost {
			return fmt.Sprintf("%s; the operator of %s cannot write to its API server, and so cannot state that it has closed", pending, e.Cluster)
		}
	}
	if wait := v.FenceWaits[service]; pending != "" && wait != "" {
		return pending + "; in " + string(v.Self) + ", " + wait
	}
	return pending
}

// FenceState is how a service fares under the policy that binds it.
type FenceState struct {
	// Replaced: another cluster has the active one's name. Outdated: the exporters have read a later promotion.
	// Either keeps the active cluster closed.
	Replaced, Outdated bool
	// Unavailable says why calls fail although the cluster may serve.
	Unavailable string
	// AwaitsPrimary says that the export's primary check keeps the active cluster closed.
	AwaitsPrimary string
	// LostPrimary says that the open cluster fails that check. It may serve all the same: the check can be wrong.
	LostPrimary string
	// Unleased: no gateway has taken the lease yet.
	Unleased bool
}

// FenceState examines one target of a policy that has an active cluster.
func (v Fencing) FenceState(service federation.ServiceName, p *federation.Policy) FenceState {
	w, exports := v.fenceWorld(), v.Exports[service]
	return FenceState{
		Replaced: p.Replaced(w.Members), Outdated: fence.Outdated(p.Active, exports), AwaitsPrimary: fence.AwaitsPrimary(p.Active.Cluster, exports),
		Unavailable: w.Unavailable(service, p), Unleased: fence.Lacks(p.Active.Cluster, exports) == federation.LacksLease,
		LostPrimary: fence.LostPrimary(service, p.Active.Cluster, exports),
	}
}

func (v Fencing) fenceWorld() *fence.World {
	w := &fence.World{
		Members: map[federation.ClusterName]federation.Member{}, Exports: v.Exports, Policies: v.InForce(), Locations: v.Locations, NoReadyPod: v.noReadyPod,
	}
	away := map[federation.ClusterName]bool{}
	for _, m := range v.Members {
		w.Members[m.Name], away[m.Name] = m.Member, !m.Present
	}
	w.Away = func(c federation.ClusterName) bool { return away[c] }
	return w
}

func (v Fencing) noReadyPod(cluster federation.ClusterName, service federation.ServiceName) (none bool) {
	for port, d := range v.Decisions {
		for i := 0; port.Service == service && i < len(d.Candidates); i++ {
			if c := &d.Candidates[i]; c.Cluster == cluster && c.HealthKnown {
				// Its check does not count: a standby may fail one that asks for the primary.
				if routing.RankPods(cluster, federation.HealthRecord{Ready: c.Ready, Capacity: c.Capacity}, inForceDrains(v.Drains)) < routing.RankOut {
					return false
				}
				none = true
			}
		}
	}
	return none
}

// Withholds reports whether NoNewFence applies to a service, because no policy in force names an active cluster for it.
func (v Fencing) Withholds(service federation.ServiceName) bool {
	return v.NoNewFence != "" && !v.HasFence(service)
}

// HasFence reports whether a policy names an active cluster for a service. Its newest version counts, because
// a change of the active cluster skips rollouts.
func (v Fencing) HasFence(service federation.ServiceName) bool {
	return slices.ContainsFunc(v.Policies, func(p *HeldPolicy) bool { return p.Active.IsSet() && slices.Contains(p.Targets, service) })
}

// ActiveCluster is the one that the binding policy names for a service, paused or not; empty is none.
func (v Fencing) ActiveCluster(service federation.ServiceName) federation.ClusterName {
	if !v.HasFence(service) {
		return ""
	}
	if binds := routing.Rule(v.InForce(), service, nil).Active; binds != nil {
		return binds.Active.Cluster
	}
	return ""
}

// PromotionLook asks the standby and the active cluster to check their pods, if a policy's new version would close a
// cluster that may be serving. Otherwise it has no ports.
func (v Fencing) PromotionLook(p *federation.Policy) (look federation.Look) {
	for port, from := range v.ClosedBy(p) {
		look.Ports = append(look.Ports, port)
		look.Clusters = append(look.Clusters, from, p.Active.Cluster)
	}
	look.Clusters = slices.Compact(slices.Sorted(slices.Values(look.Clusters)))
	return look
}

// DecidePromotion says whether a policy's new version may close its active cluster. looking says that the PromotionLook is under way.
func (v Fencing) DecidePromotion(p *federation.Policy, looking bool) federation.MoveDecision {
	evidence, m := v.evidence(), destination.Move{Kind: federation.MovePromotion, Looking: looking}
	closed := map[federation.ServicePort]federation.ClusterName{}
	for port, from := range v.ClosedBy(p) {
		closed[port] = from
		shift := destination.Shift{Port: port, From: []federation.ClusterName{from}, To: []federation.ClusterName{p.Active.Cluster}}
		m.Ports = append(m.Ports, evidence.Assess(m.Kind, shift))
	}
	d := destination.Decide(m)
	if d.Action == federation.MoveRefuse {
		port := d.Failed[0].Service
		d.Why = fmt.Sprintf("%s does not work in %s (%s), and %s still serves", port, p.Active.Cluster, d.Failed[0].Cause, closed[port])
	}
	return d
}

// ClosedBy yields the ports whose open and reachable active cluster a policy would replace, with that cluster.
func (v Fencing) ClosedBy(p *federation.Policy) iter.Seq2[federation.ServicePort, federation.ClusterName] {
	return func(yield func(federation.ServicePort, federation.ClusterName) bool) {
		for _, service := range p.Targets {
			was := routing.Rule(v.InForce(), service, nil).Active
			if was == nil || was.Active.Cluster == p.Active.Cluster || p.Residency.Tighter(was.Residency) {
				continue
			}
			for _, port := range v.openPorts(service, was) {
				if !yield(port.Of(service), was.Active.Cluster) {
					return
				}
			}
		}
	}
}

// InEmergency says whether most pods of a port fail their health check in a cluster, or nobody can change anything there.
func (v Fencing) InEmergency(cluster federation.ClusterName, port federation.ServicePort) bool {
	return v.members()[cluster].APIServerLost ||
		slices.ContainsFunc(v.Decisions[port].Candidates, func(c routing.Candidate) bool { return c.Cluster == cluster && routing.FailsCheck(c.Failing) })
}

// openPorts are the TCP ports of a service in a policy's active cluster; none if that is not known to serve.
func (v Fencing) openPorts(service federation.ServiceName, p *federation.Policy) []federation.ExportedPort {
	active, exports := p.Active.Serving(), v.Exports[service]
	reachable := slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.Name == active && m.Present && !m.Verdict.Kind.Dead() })
	i := slices.IndexFunc(exports, func(e federation.Export) bool { return e.Cluster == active && e.Fence.State == federation.FenceHeld })
	if state := v.FenceState(service, p); !reachable || i < 0 || state != (FenceState{LostPrimary: state.LostPrimary}) {
		return nil
	}
	return exports[i].Ports
}
