package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// margin is how much longer than its duration a fault may last at a gateway, because its
// end has to travel.
const margin = 2 * time.Second

// Holds is for how long a gateway, or an operator, believes a coordinator's word once it has
// come: FaultTTL less what a word may take on its way there.
const Holds = federation.FaultTTL - time.Second

// slowAfter is from when on a new connection counts as slow where there is no objective.
const slowAfter = time.Second

type members = map[federation.ClusterName]federation.Member

// hit are the clusters that a target takes out, by name; of a direction none is.
func hit(t federation.DrillTarget, all members) []federation.ClusterName {
	var out []federation.ClusterName
	for name, m := range all {
		if t.Hits(m) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// struck are the clusters that take nothing, or nothing of the drill's service, while it lasts.
func struck(s federation.DrillSpec, all members) []federation.ClusterName {
	if !takesHomes(s) || s.Target.Gateway != "" {
		return nil
	}
	return hit(s.Target, all)
}

// unknown says what of a target the federation does not have.
func unknown(t federation.DrillTarget, all members) string {
	lacks := func(c federation.ClusterName) bool { _, ok := all[c]; return c != "" && !ok }
	switch {
	case t.Region != "" && len(hit(t, all)) == 0:
		return fmt.Sprintf("no member is in region %q: the regions are %s", t.Region, regions(all))
	case lacks(t.Cluster):
		return fmt.Sprintf("no member is called %q", t.Cluster)
	case lacks(t.From):
		return fmt.Sprintf("no member is called %q", t.From)
	case lacks(t.To):
		return fmt.Sprintf("no member is called %q", t.To)
	case t.From != "" && t.From == t.To:
		return fmt.Sprintf("a direction leads from one cluster to another, not from %q to itself", t.From)
	}
	if t.Zone != "" && len(t.Gateways(all[t.Cluster])) == 0 {
		return fmt.Sprintf("cluster %q has no gateway in zone %q: see `causewayctl status` there, or rehearse the loss of its pods with `causewayctl drain zone`", t.Cluster, t.Zone)
	}
	if t.Gateway != "" && t.Zone == "" && !slices.ContainsFunc(all[t.Cluster].Gateways, func(g federation.GatewayAddress) bool { return g.Instance == t.Gateway }) {
		return fmt.Sprintf("cluster %q has no gateway %q", t.Cluster, t.Gateway)
	}
	return ""
}

func regions(all members) string {
	var out []string
	for _, m := range all {
		out = append(out, string(m.Region))
	}
	slices.Sort(out)
	return fmt.Sprintf("%q", slices.Compact(out))
}

// Broken says whether a run breaks the way between two clusters, be it in one direction.
func Broken(t federation.DrillTarget, a, b federation.Member) bool {
	return t.ControlPlane == "" && between(t, a, b)
}

// between says whether a way leads to or from what fails.
func between(t federation.DrillTarget, a, b federation.Member) bool {
	if t.From != "" {
		return t.From == a.Name && t.To == b.Name || t.From == b.Name && t.To == a.Name
	}
	return t.Hits(a) != t.Hits(b)
}

// Severs says whether the operators of the cluster self lose a part of their control plane
// by a run now.
func Severs(self federation.ClusterName, r federation.DrillRun, all members) bool {
	t := r.DrillSpec.Target
	return t.ControlPlane != "" && r.Phase == federation.DrillInjected && t.Hits(all[self])
}

// Orders are what the gateways of the cluster self have to do for a run that is under
// way. A cluster that the run does not concern has none, and those that fail measure
// nothing, unless the run is for local callers too. Both ends of a direction do: the one is not heard, the other hears no answer.
func Orders(self federation.ClusterName, r federation.DrillRun, all members) (federation.Order, bool) {
	o := federation.Order{
		Drill: r.Name, Run: r.Run, Inject: r.Phase == federation.DrillInjected, Fault: r.DrillSpec.Fault,
		TTL: Holds, Longest: r.DrillSpec.Duration + margin,
		Slow: cmp.Or(r.DrillSpec.Objectives.Latency, slowAfter), AtPods: r.DrillSpec.AtPods(), CheckStandbys: checksStandbys(r.DrillSpec),
	}
	own, member := all[self]
	if !member || !r.Phase.Active() {
		return o, false
	}
	t := r.DrillSpec.Target
	local := r.DrillSpec.LocalCallers && t.Hits(own) && t.Service != (federation.ServiceName{}) && !o.AtPods
	for name, peer := range all {
		if local && t.Hits(peer) {
			o.Cuts = append(o.Cuts, federation.Cut{Cluster: name, Service: t.Service})
		}
		if name == self || !between(t, own, peer) || t.Hits(own) && t.ByService() && !o.AtPods {
			continue // a service that fails here is for the others to miss: our clients may call theirs
		}
		for _, replica := range t.Gateways(all[t.Cluster]) {
			cut := federation.Cut{Cluster: name, Deaf: t.From != self, Service: t.Service}
			if t.Hits(own) {
				cut.Own = replica
			} else {
				cut.Gateway = replica
			}
			o.Cuts = append(o.Cuts, cut)
		}
	}
	slices.SortStableFunc(o.Cuts, func(a, b federation.Cut) int { return cmp.Compare(a.Cluster, b.Cluster) })
	o.Measure, o.AllPorts = !t.Hits(own) || local, hasTotal(r) // a coordinator of release 0.10 keeps no total, and reads no summary
	switch {
	case t.ControlPlane != "":
		o.Fault, o.Measure = federation.Fault{}, true // traffic is measured, and left alone
	case o.Fault.Kind == federation.FaultExpired && t.Hits(own):
		o.Fault = federation.Fault{} // its certificates are for the others to refuse
	}
	return o, len(o.Cuts) > 0
}
