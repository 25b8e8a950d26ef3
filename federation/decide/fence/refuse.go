package fence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// World is what a new version of a policy is checked against.
type World struct {
	Members  map[federation.ClusterName]federation.Member
	Exports  map[federation.ServiceName][]federation.Export
	Policies []*federation.Policy // by Order
	// Locations are the attested ones.
	Locations map[federation.ClusterName]federation.Location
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
	// Stale: it is older than the promotion in force.
	Stale bool
}

// Refuse checks the clusters that a version of a policy names.
func (w *World) Refuse(p *federation.Policy) Refusal {
	if !p.Active.IsSet() {
		return w.refuseNames(p.NamedClusters())
	}
	if why := w.Stale(p); why != "" {
		return Refusal{Message: why, Promotion: true, Stale: true}
	}
	for _, service := range p.Targets {
		was := w.binding(service)
		if was != nil && was.Active.Cluster == p.Active.Cluster {
			continue
		}
		out := w.refuseNames(p.NamedClusters())
		if out.Promotion = was != nil; out.Message == "" {
			out.Message = w.refuseActive(service, was, p)
		}
		if out.Message != "" {
			return out
		}
	}
	return Refusal{}
}

// binding is the policy whose active cluster counts for a service; nil is none.
func (w *World) binding(service federation.ServiceName) *federation.Policy {
	return routing.Rule(w.Policies, service, nil).Active
}

func (w *World) refuseNames(named []federation.ClusterName) Refusal {
	if len(named) == 0 {
		return Refusal{}
	}
	members := slices.Sorted(maps.Keys(w.Members))
	for _, c := range named {
		if !slices.Contains(members, c) {
			return Refusal{Unknown: true, Message: fmt.Sprintf("no member is called %q; known: %s", c, join(members))}
		}
	}
	return Refusal{}
}

func (w *World) refuseActive(service federation.ServiceName, was, p *federation.Policy) string {
	exports, to := w.Exports[service], p.Active.Cluster
	if why := cmp.Or(w.unfit(service, to, was != nil && w.lost(service, was)), w.forbids(service, p)); why != "" || was == nil {
		return why
	}
	// Somebody may be promoting the database in from. Only a step that opens nothing, a step back, or a loss overrides that.
	from := was.Active.Cluster
	underWay := was.Active.Paused || Pending(from, exports) != "" || Lacks(from, exports) == federation.LacksPrimary
	previous := survey(from, exports).previous
	if !underWay || previous == "" || previous == to || was.Active.Paused && p.Active.Paused || was.Replaced(w.Members) || w.unfit(service, from, false) != "" {
		return ""
	}
	why := fmt.Sprintf("the promotion of %s to %s has not finished: finish it, or promote %s again", service, from, previous)
	if was.Active.Paused {
		why += fmt.Sprintf("; to change its target, promote %s with --pause", to)
	}
	return why
}

// lost reports whether a policy's active cluster cannot serve, so that no promotion can make matters worse.
func (w *World) lost(service federation.ServiceName, p *federation.Policy) bool {
	_, exports := statementOf(p.Active.Cluster, w.Exports[service])
	return !exports || w.Away(p.Active.Cluster) || p.Replaced(w.Members) || w.lacks(service, p.Active.Cluster) != ""
}

// unfit says why a cluster should not be promoted. After a loss, one that has to wait for its API server is better than none.
func (w *World) unfit(service federation.ServiceName, c federation.ClusterName, afterLoss bool) string {
	switch _, exports := statementOf(c, w.Exports[service]); {
	case !exports:
		return fmt.Sprintf("%s does not export %s: create a ServiceExport there", c, service)
	case w.Away(c):
		return fmt.Sprintf("the operator of %s does not reach the policy store, so it can get no lease: see `causewayctl status` there", c)
	case afterLoss:
	case w.Members[c].LeaseLost:
		return fmt.Sprintf("the API server of %s delays or refuses writes, so its operator cannot take over: see `causewayctl check` there", c)
	case w.Members[c].APIServerLost:
		return fmt.Sprintf("the operator of %s does not reach its API server, so it cannot take over: see `causewayctl status`", c)
	}
	return w.lacks(service, c)
}

func (w *World) lacks(service federation.ServiceName, c federation.ClusterName) string {
	switch {
	case Lacks(c, w.Exports[service]) == federation.LacksGateway:
		return fmt.Sprintf("%s has no gateway: see `causewayctl check` there", c)
	case w.NoReadyPod(c, service):
		return fmt.Sprintf("%s has no ready pod of %s: a standby must be ready before it is promoted", c, service)
	}
	return ""
}

// forbids says which residency rule keeps all callers from the active cluster, once p is published.
func (w *World) forbids(service federation.ServiceName, p *federation.Policy) string {
	replaced := func(o *federation.Policy) bool { return o.ID == p.ID || o.ID == federation.UnacceptedOf(p.ID) }
	policies := append(slices.DeleteFunc(slices.Clone(w.Policies), replaced), p)
	location, attested := w.Locations[p.Active.Cluster]
	for _, r := range routing.Rule(policies, service, w.Exports[service]).Residencies {
		if rule, ok := r.Permits(location, attested); !ok {
			return fmt.Sprintf("the residency rule of %s (%s) does not let %s serve %s: choose another cluster, or change that rule first", r.Policy, rule, p.Active.Cluster, service)
		}
	}
	return ""
}

// Unavailable says why calls to a policy's active cluster fail although it may serve; "" if nothing is known.
func (w *World) Unavailable(service federation.ServiceName, p *federation.Policy) string {
	return cmp.Or(w.forbids(service, p), w.lacks(service, p.Active.Cluster))
}
