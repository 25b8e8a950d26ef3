package routing

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// PortRoute returns the route of a service port or, for a headless service, that of any one of
// its pods: what policies say (Residencies, Priority, Promise) is the same in all of them. It is
// the zero Route for a port that is not imported. Only a port in Routes is found in constant time.
func (t *Table) PortRoute(port federation.ServicePort) Route {
	if r, ok := t.Routes[port]; ok {
		return r
	}
	for key := range t.PodRoutes {
		if key.Port == port {
			return t.PodRoutes[key]
		}
	}
	return Route{}
}

// Equal says whether two routes differ in nothing.
func (r Route) Equal(o Route) bool { return r.equal(&o) }

// Equal says whether two served ports differ in nothing.
func (s Served) Equal(o Served) bool {
	return s.Port == o.Port && s.Affinity == o.Affinity && s.ProxyProtocol == o.ProxyProtocol && s.Limit == o.Limit &&
		slices.Equal(s.Endpoints, o.Endpoints) && maps.Equal(s.Pods, o.Pods) && sameResidencies(s.Residencies, o.Residencies)
}
