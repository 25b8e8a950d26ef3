package table

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// Source describes a caller of a cluster, which may be Self, as access rules see it: with the
// cluster's region only if that is attested.
func (t *Table) Source(cluster federation.ClusterName, caller access.Caller) access.Source {
	at := t.Place
	if cluster != t.Self {
		at = t.Peers[cluster].Place
	}
	from := access.Source{Cluster: cluster, Caller: caller}
	if at.Attested {
		from.Region = at.Region
	}
	return from
}

// Authorize decides whether a caller of a cluster may call this cluster's pods of a service.
func (t *Table) Authorize(service federation.ServiceName, cluster federation.ClusterName, caller access.Caller) access.Decision {
	rules := t.Access[service]
	if rules == nil {
		return access.Decision{Verdict: access.Allow, Reason: access.NoPolicy}
	}
	return rules.Decide(t.Source(cluster, caller))
}

// CallerNeeded says whether the clients of a route have to be identified: for another cluster's
// rules, or for our own.
func (t *Table) CallerNeeded(r *Route) bool {
	return r.NeedsCallers || t.Access[r.Port.Service].NeedsCallers()
}

// NeedsCallers says whether CallerNeeded holds for any route.
func (t *Table) NeedsCallers() bool {
	for _, r := range t.Routes {
		if t.CallerNeeded(&r) {
			return true
		}
	}
	for _, r := range t.PodRoutes {
		if t.CallerNeeded(&r) {
			return true
		}
	}
	return false
}

// StampsBytes says whether a connection to this cluster's pods of a port must be read as HTTP, so that
// each request gets the caller header and no client can send its own.
func (t *Table) StampsBytes(port federation.ServicePort) bool {
	return t.Access[port.Service].CallerHeader() && t.Served[port].HTTP
}
