package rules

import (
	"cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// Hooks are the table, residencies and fences of a program that runs an egress or an ingress without a gateway.
// egress.Deps describes the fields.
type Hooks struct {
	Table                                func() *table.Table
	Permits, PermitsRelay, PermitsParent func(federation.ServicePort, federation.ClusterName) *table.Forbidden
	Serves                               func(federation.ServicePort) *table.Forbidden
}

// FromHooks returns rules that only answer: they take no table and no lease.
func FromHooks(h Hooks, recorder *telemetry.Recorder) *Rules {
	if h.PermitsParent == nil {
		h.PermitsParent = h.Permits
	}
	if h.PermitsRelay == nil {
		h.PermitsRelay = func(port federation.ServicePort, via federation.ClusterName) *table.Forbidden {
			return &table.Forbidden{Port: port, Cluster: via}
		}
	}
	return &Rules{hooks: &h, deps: Deps{Recorder: recorder}}
}

func (h *Hooks) forbids(c *Call) *table.Forbidden {
	why := h.Permits(c.Port, c.Cluster)
	if c.Way == Local && h.Serves != nil {
		why = cmp.Or(why, h.Serves(c.Port))
	}
	if c.Via != "" {
		why = cmp.Or(why, h.PermitsRelay(c.Port, c.Via))
	}
	for _, cluster := range [...]federation.ClusterName{c.Cluster, c.Via} {
		if c.Parent.Port != 0 && cluster != "" {
			why = cmp.Or(why, h.PermitsParent(c.Parent, cluster))
		}
	}
	return why
}
