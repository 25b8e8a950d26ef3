package reconcile

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// moves is this cluster's part in planned moves.
type moves struct {
	looks  looks
	kept   keptChecks
	calls  movedCalls
	report federation.MoveReport
	next   time.Duration
}

// evidence returns the findings in the store, which it gathers once in a round.
func (r *round) evidence() destination.Evidence {
	if r.gathered == nil {
		r.gathered = new(destination.Gather(r.stored.Members, r.stored.Presence, r.stored.DrillRuns))
	}
	return *r.gathered
}

func (v *View) evidence() destination.Evidence {
	return destination.Gather(v.members(), withAbsent(v.Presence, v.AbsentChecks), v.DrillRuns)
}

// FailedDestinations lists the exporters that drills, looks or callers have found to fail, by port.
func (v *View) FailedDestinations() []federation.Judgement { return v.evidence().Failed(v.Exports) }

// Proofs has for each port what the drills have found of a region's loss.
func (v *View) Proofs(region federation.Region) map[federation.ServicePort]*explain.Proof {
	members := v.members()
	return explain.Proofs(v.DrillRuns, region, func(f federation.Finding) bool {
		return members[f.Cluster].Region != region && destination.Outdated(f, destination.PodsOf(v.Presence[f.Cluster].Moves, f.Service))
	})
}

// Answered reports whether all clusters named in a destination check have replied, except those that are down or absent.
func (v *View) Answered(look federation.Look) bool {
	return !slices.ContainsFunc(v.Members, func(m MemberView) bool {
		able := m.Present && m.Verdict.Kind != federation.ClusterDown
		return able && slices.Contains(look.Clusters, m.Name) && !slices.Contains(v.Presence[m.Name].Moves.Looked, look.ID)
	})
}

// DrainProgress says how far a drain has come in all members.
func (v *View) DrainProgress(d HeldDrain) explain.Drain {
	out := explain.Drain{Name: d.ID.Name, Origin: string(d.ID.Origin), Place: d.Place(), By: d.By, Why: d.Drain.Why, EndsAt: d.Ends}
	if d.Zone != "" {
		out.Unknown = []string{"the traffic of a zone is not counted"}
		return out
	}
	for m := range v.Registered() {
		p, present := v.Presence[m.Name]
		switch i := slices.IndexFunc(p.Moves.Remainders, func(r federation.DrainRemainder) bool { return r.Drain == d.ID }); {
		case !present:
			out.Unknown = append(out.Unknown, fmt.Sprintf("%s has not answered: its operator does not reach the policy store", m.Name))
		case i >= 0:
			out.Left = append(out.Left, fmt.Sprintf("in %s, %s", m.Name, p.Moves.Remainders[i].Left))
		case min(p.Applied, p.Moves.DrainsAt) < d.Revision:
			out.Unknown = append(out.Unknown, fmt.Sprintf("not all gateways of %s have answered", m.Name))
		}
	}
	if !v.Store.Connected {
		out.Unknown = append(out.Unknown, "this cluster does not reach the policy store")
	}
	out.Stays = routing.Undrainable(d.Drain, v.members(), v.Exports)
	out.Empty, out.Worse = len(out.Left)+len(out.Unknown) == 0 && out.Stays == "", v.fareWorse(d.Drain)
	return out
}

// fareWorse lists the failures that callers get now from the clusters to which a drain has sent them.
func (v *View) fareWorse(d federation.Drain) (out []string) {
	members := v.members()
	for _, j := range v.FailedDestinations() {
		service := j.Service.Service
		drained := slices.ContainsFunc(v.Exports[service], func(e federation.Export) bool { return d.Covers(members[e.Cluster], service) })
		if j.Live && (drained && !d.Covers(members[j.Cluster], service) || v.hasFollowed(d, j.Service, j.Cluster)) {
			out = append(out, j.String())
		}
	}
	return out
}

// hasFollowed says whether a port's calls go to a cluster because the drain has moved a service that the port is kept near.
func (v *View) hasFollowed(d federation.Drain, port federation.ServicePort, to federation.ClusterName) bool {
	candidates := v.Decisions[port].Candidates
	if !slices.ContainsFunc(candidates, func(c routing.Candidate) bool { return c.Behind }) ||
		slices.ContainsFunc(candidates, func(c routing.Candidate) bool { return c.Cluster == to && c.Apart != nil }) {
		return false
	}
	members, drained := v.members(), map[federation.ServiceName]bool{}
	for service, exports := range v.Exports {
		if service != port.Service && slices.ContainsFunc(exports, func(e federation.Export) bool { return d.Covers(members[e.Cluster], service) }) {
			drained[service] = true
		}
	}
	policies := make([]*federation.Policy, len(v.Policies))
	for i, p := range v.Policies {
		policies[i] = &p.Policy
	}
	return slices.Contains(routing.Followers(maps.Keys(drained), policies, v.Exports), port.Service)
}
