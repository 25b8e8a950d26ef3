package table

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// PodPort is one port of one pod of a headless service. Port has the Service's port number, not
// the one that the pod listens on.
type PodPort struct {
	Port federation.ServicePort
	Pod  federation.PodID
}

// Route is one imported service port.
type Route struct {
	Port federation.ServicePort
	// Pod is the name of the one pod that a route in Table.PodRoutes leads to; empty in all others.
	Pod string
	// Affinity keeps each client address on one cluster (sessionAffinity: ClientIP).
	Affinity bool
	// EgressPort is the gateway's listening port for it, of Port's protocol. It is allotted once,
	// and no two routes have the same number. AppProtocol and EarlyData mean nothing for UDP.
	EgressPort  uint16
	AppProtocol string
	// EarlyData is set when every export of the service allows it.
	EarlyData bool
	// NeedsCallers is set when the access rules of some target need the client's identity.
	NeedsCallers bool `json:",omitempty"`
	// Forbidden are the clusters that would be targets, but for a residency, by name.
	Forbidden []federation.ClusterName
	// Unsettled is set while the shares ramp to new values because the targets' health has changed,
	// or will do so after the dwell time; see Table.Unsettled.
	Unsettled bool
	// Tiers are tried in order; a later one only when no earlier one has a usable
	// target. Targets of all tiers are distinct clusters.
	Tiers []Tier
	// Rule names what ordered the tiers: a policy's ID or "default".
	Rule string
	// Shed is the part of new connections, in thousandths, that is refused because no
	// target has capacity for it.
	Shed uint16
	// CallSettings has an empty Priority for Normal, and an empty HTTP unless AppProtocol promises HTTP.
	federation.CallSettings
	// Residencies apply to the targets, and to this cluster as the caller; see Table.Permits.
	Residencies []BoundResidency
	// Promise is the objective for the p99 of the time until an endpoint accepts a connection; 0 is
	// none. Gateways count the connections that take longer, but do not route by it.
	Promise time.Duration
	// HTTPRules, unless empty, choose for each request the imported port whose route it takes. They are in the
	// order of precedence, and a request that matches none gets status 404.
	HTTPRules []httprule.Rule `json:",omitempty"`
	// Fence names the only cluster that may be called; see Table.PermitsTarget.
	Fence Fence `json:",omitzero"`
	// Degraded says when gateways move calls away from a target that serves worse than another.
	Degraded federation.DegradedPolicy `json:",omitzero"`
}

// Equal says whether two routes differ in nothing.
func (r Route) Equal(o Route) bool { return r.equal(&o) }

// equal must cover every field of Route, or a change of that field goes unnoticed.
func (r *Route) equal(o *Route) bool {
	return r.sameListener(o) &&
		r.sameRestrictions(o) &&
		r.sameCallHandling(o) &&
		r.sameBalancing(o)
}

// sameListener compares where and how clients connect.
func (r *Route) sameListener(o *Route) bool {
	return r.Port == o.Port &&
		r.Pod == o.Pod &&
		r.EgressPort == o.EgressPort &&
		r.AppProtocol == o.AppProtocol &&
		r.EarlyData == o.EarlyData
}

// sameRestrictions compares the fields for fences, access rules and residency.
func (r *Route) sameRestrictions(o *Route) bool {
	return r.Fence == o.Fence &&
		r.NeedsCallers == o.NeedsCallers &&
		slices.Equal(r.Forbidden, o.Forbidden) &&
		SameResidencies(r.Residencies, o.Residencies)
}

// sameCallHandling compares the settings that apply to a call whatever its target is.
func (r *Route) sameCallHandling(o *Route) bool {
	return r.CallSettings.Equal(&o.CallSettings) &&
		r.Promise == o.Promise &&
		httprule.Equal(r.HTTPRules, o.HTTPRules)
}

// sameBalancing compares the targets, and how calls are divided among them.
func (r *Route) sameBalancing(o *Route) bool {
	return r.Affinity == o.Affinity &&
		r.Rule == o.Rule &&
		r.Shed == o.Shed &&
		r.Unsettled == o.Unsettled &&
		r.Degraded == o.Degraded &&
		slices.EqualFunc(r.Tiers, o.Tiers, func(a, b Tier) bool { return a.Region == b.Region && slices.Equal(a.Targets, b.Targets) })
}

// HasSessions says whether gateways read the route's requests, and keep each user at one pod.
func (r *Route) HasSessions() bool {
	return r.HTTP.Session != federation.HTTPSession{} && r.Port.Protocol == "" && federation.IsHTTP(r.AppProtocol)
}

// Tier is a set of targets that are equally good.
type Tier struct {
	Region  federation.Region
	Targets []Target
}

// Target is a cluster that serves the route.
type Target struct {
	Cluster federation.ClusterName
	// Weight is the target's share within its tier, at least 1: its capacity, or its ready
	// endpoints unless every target of the tier states a capacity.
	Weight uint32
	// Share is the part of new connections that goes to the target first, in thousandths; all
	// of a route's add up to 1000. Where no target has one, the tiers alone decide.
	Share uint16
	// LastResort marks a target whose data path is dead, that drains or is drained, that
	// is too far, or whose endpoints all fail a health check that others pass: kept so that a wrong verdict cannot remove the
	// last route (fail static), tried only when everything else is exhausted.
	LastResort bool
	// Failing marks a last resort whose endpoints all fail the health check. It comes after the others.
	Failing bool `json:",omitempty"`
}

// Served is one exported service port of this cluster.
type Served struct {
	Port federation.ServicePort
	// Endpoints are "ip:port" of ready endpoints or, while there is none, of those that terminate
	// but still serve; sorted. Empty is allowed: the ingress answers NACK(NoEndpoint).
	Endpoints []string
	// Drained are further ready endpoints, in drained zones; sorted. They serve where those of Endpoints fail.
	Drained []string `json:",omitempty"`
	// Terminating are further endpoints that terminate but still serve; sorted. They get only the sessions that they already have.
	Terminating []string `json:",omitempty"`
	// ServiceAddress is the "ip:port" of the Service that has the pods; empty if that could lead anywhere else. See Table.Unattended.
	ServiceAddress string `json:",omitempty"`
	// Pods are the "ip:port" of a headless service's pods, ready or not, by the pod's name.
	Pods map[string]string
	// Affinity keeps each client, by its cluster and address, on one endpoint.
	Affinity bool
	// HTTP is set when this cluster's Service promises HTTP on the port. Only then do all bytes that
	// reach the pods have to be requests with the caller header, if the access rules ask for one.
	HTTP bool `json:",omitempty"`
	// ProxyProtocol is set when the endpoints want a PROXY protocol header (version 2)
	// first of all on connections from a gateway.
	ProxyProtocol bool
	// Limit is how many connections this cluster's endpoints accept through one gateway: at
	// that many it refuses peers' streams, and local clients never. 0 is not stated.
	Limit uint32
	// Residencies apply to the callers; see Table.Permits.
	Residencies []BoundResidency
	// Fence makes serving depend on a lease; see Leases.
	Fence Fence `json:",omitzero"`
	// Check is the export's health check, on the one port that it goes to. Its result holds for all
	// ports of the service.
	Check federation.HealthCheck `json:",omitzero"`
	// PrimaryCheck is the export's primary check, on the one port that it goes to. Only promotions use its result.
	PrimaryCheck federation.HealthCheck `json:",omitzero"`
	// Zones split Endpoints where the service prefers the caller's zone; see DrawZone.
	Zones []ServedZone `json:",omitempty"`
	// Degraded says for which answers an endpoint is ejected.
	Degraded PodPolicy `json:",omitzero"`
}

// Equal says whether two served ports differ in nothing.
func (s Served) Equal(o Served) bool {
	return s.Port == o.Port && s.ServiceAddress == o.ServiceAddress && s.Fence == o.Fence && s.Check == o.Check && s.PrimaryCheck == o.PrimaryCheck && s.Affinity == o.Affinity && s.HTTP == o.HTTP && s.ProxyProtocol == o.ProxyProtocol && s.Limit == o.Limit &&
		slices.Equal(s.Endpoints, o.Endpoints) && slices.Equal(s.Drained, o.Drained) && slices.Equal(s.Terminating, o.Terminating) && maps.Equal(s.Pods, o.Pods) && SameResidencies(s.Residencies, o.Residencies) &&
		slices.EqualFunc(s.Zones, o.Zones, ServedZone.equal) && s.Degraded.Equal(o.Degraded)
}
