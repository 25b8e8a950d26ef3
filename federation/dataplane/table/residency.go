package table

import (
	"fmt"
	"reflect"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// BoundResidency is a residency with the policy that asks for it, or the export: see
// federation.ResidencyOf.
type BoundResidency struct {
	Policy federation.PolicyID
	federation.Residency
}

// SameResidencies says whether two lists hold equal residencies in the same order. Nil equals empty.
func SameResidencies(a, b []BoundResidency) bool {
	return len(a) == len(b) && (len(a) == 0 || reflect.DeepEqual(a, b))
}

// Forbidden is why a residency keeps a port's bytes from a cluster.
type Forbidden struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
	Policy  federation.PolicyID
	Rule    string // as federation.Residency.Permits names it
}

func (f *Forbidden) Error() string {
	switch f.Rule {
	case RuleActive:
		return fmt.Sprintf("fence: by policy %s, cluster %s may not serve %s now", f.Policy, f.Cluster, f.Port)
	case RuleLease:
		return fmt.Sprintf("fence: cluster %s has no lease for %s: its operator does not reach the policy store or this gateway", f.Cluster, f.Port)
	}
	return fmt.Sprintf("residency: %s of policy %s keeps %s from cluster %s", f.Rule, f.Policy, f.Port, f.Cluster)
}

// Permits says whether bytes of a port may be exchanged with a cluster, as its target or as
// its caller: nil, or why not. It evaluates the rules and locations themselves, not the tiers, so
// that the gateways at both ends of a connection decide independently. A port that the table
// does not have has no rules here, and is not served. silence is how long ago the table's feeder
// last sent anything. It counts towards the age of the rules, since only the feeder could report
// stricter ones.
// The rules of a headless service are those of its pods' routes.
func (t *Table) Permits(port federation.ServicePort, peer federation.ClusterName, silence time.Duration) *Forbidden {
	return t.permits(port, t.PortRoute(port).Residencies, peer, silence)
}

// PermitsTarget is Permits for a cluster that our clients call, which must also be the active one if there is one.
func (t *Table) PermitsTarget(port federation.ServicePort, target federation.ClusterName, silence time.Duration) *Forbidden {
	route := t.PortRoute(port)
	if route.Fence.On && target != route.Fence.Active {
		return &Forbidden{port, target, route.Fence.Policy, RuleActive}
	}
	return t.permits(port, route.Residencies, target, silence)
}

// Restricts is false if Permits and PermitsTarget allow everything. It looks at each port.
func (t *Table) Restricts() bool {
	for _, served := range t.Served {
		if len(served.Residencies) > 0 {
			return true
		}
	}
	return anyRestricts(t.Routes) || anyRestricts(t.PodRoutes)
}

func anyRestricts[K comparable](routes map[K]Route) bool {
	for _, route := range routes {
		if route.Fence.On || len(route.Residencies) > 0 {
			return true
		}
	}
	return false
}

func (t *Table) permits(port federation.ServicePort, ofRoute []BoundResidency, peer federation.ClusterName, silence time.Duration) *Forbidden {
	for _, bound := range [...][]BoundResidency{ofRoute, t.Served[port].Residencies} {
		for i := range bound {
			r := &bound[i]
			if rule, ok := r.Permits(t.Place.Location, t.Place.Attested); !ok {
				return &Forbidden{port, t.Self, r.Policy, rule}
			}
			if r.MaxPolicyAge > 0 && t.PolicyAge+silence > r.MaxPolicyAge {
				return &Forbidden{port, peer, r.Policy, "maxPolicyAge"}
			}
			at := t.Place
			if peer != t.Self {
				at = t.Peers[peer].Place
			}
			if rule, ok := r.Permits(at.Location, at.Attested); !ok {
				return &Forbidden{port, peer, r.Policy, rule}
			}
		}
	}
	return nil
}
