package fence

import (
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// World is what a new version of a policy is checked against.
type World struct {
	Members  map[federation.ClusterName]federation.Member
	Exports  map[federation.ServiceName][]federation.Export
	Policies []*federation.Policy // by Order
	// Away says that a member's operator does not reach the policy store.
	Away func(federation.ClusterName) bool
	// NoReadyPod says that a cluster has reported so of a service.
	NoReadyPod func(federation.ClusterName, federation.ServiceName) bool
}

// Refusal is why a version is not accepted; the zero value is none.
type Refusal struct {
	Message string
	// Unknown: it names a cluster that is no member.
	Unknown bool
	// Promotion: it would have replaced an active cluster.
	Promotion bool
}

// Refuse checks the clusters that a version of a policy names.
func (w *World) Refuse(v *federation.PolicyVersion) Refusal {
	if !v.Active.IsSet() {
		return w.refuseNames(v.NamedClusters(), true)
	}
	for _, service := range v.Targets {
		var was federation.Active
		if p := routing.Rule(w.Policies, service, nil).Active; p != nil {
			was = p.Active
		}
		if was.Cluster == v.Active.Cluster {
			continue
		}
		out := w.refuseNames(v.NamedClusters(), !was.IsSet()) // a caller's release must not hold up a promotion
		if out.Promotion = was.IsSet(); out.Message == "" {
			out.Message = w.refuseActive(service, was, v.Active.Cluster)
		}
		if out.Message != "" {
			return out
		}
	}
	return Refusal{}
}

func (w *World) refuseNames(named []federation.ClusterName, allMustRead bool) Refusal {
	if len(named) == 0 {
		return Refusal{}
	}
	members := slices.Sorted(maps.Keys(w.Members))
	for _, c := range named {
		if !slices.Contains(members, c) {
			return Refusal{Unknown: true, Message: fmt.Sprintf("no member is called %q; known: %s", c, join(members))}
		}
	}
	if old := slices.DeleteFunc(members, func(c federation.ClusterName) bool { return w.Members[c].Fences }); allMustRead && len(old) > 0 {
		return Refusal{Message: tooOld(old...)}
	}
	return Refusal{}
}

func tooOld(clusters ...federation.ClusterName) string {
	return fmt.Sprintf("the release in %s cannot fence, and does not know clusters or clusterWeights: run `causewayctl upgrade` there", join(clusters))
}

func (w *World) refuseActive(service federation.ServiceName, was federation.Active, to federation.ClusterName) string {
	exports := w.Exports[service]
	for i := range exports {
		if m, member := w.Members[exports[i].Cluster]; member && !m.Fences {
			return tooOld(m.Name)
		}
	}
	if why := w.unfit(service, to); why != "" || !was.IsSet() {
		return why
	}
	underWay := was.Paused || Pending(was.Cluster, exports) != ""
	if previous := survey(was.Cluster, exports).previous; underWay && previous != "" && previous != to && w.unfit(service, was.Cluster) == "" {
		return fmt.Sprintf("the promotion of %s to %s has not finished: finish it, or promote %s again", service, was.Cluster, previous)
	}
	return ""
}

// unfit says why a cluster cannot serve.
func (w *World) unfit(service federation.ServiceName, c federation.ClusterName) string {
	switch _, exports := statementOf(c, w.Exports[service]); {
	case !exports:
		return fmt.Sprintf("%s does not export %s: create a ServiceExport there", c, service)
	case w.Away(c):
		return fmt.Sprintf("the operator of %s does not reach the policy store, so it can get no lease: see `causewayctl status` there", c)
	case w.NoReadyPod(c, service):
		return fmt.Sprintf("%s has no ready pod of %s: a standby must be ready before it is promoted", c, service)
	}
	return ""
}
