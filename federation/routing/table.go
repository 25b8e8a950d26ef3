package routing

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Table is what a gateway needs to carry traffic with nobody to ask: for one
// consumer cluster, every import's targets in tiers, the peers to reach them
// through, and what this cluster itself serves to others. It is immutable once
// published.
type Table struct {
	// Version stamps the table: a gateway drops what is not newer.
	Version TableVersion
	// Self is the consumer cluster that the table was computed for.
	Self       federation.ClusterName
	Federation string
	// Place is our own cluster's.
	Place Place
	// PolicyAge is how old the rules of residencies were when the table was made, rounded up to
	// 10 s so that a lost policy store makes few tables; 0 where there are none.
	PolicyAge time.Duration
	// Peers are the other members, by name. A peer that is not here may neither
	// call this cluster nor be called.
	Peers map[federation.ClusterName]Peer
	// Routes are the imported service ports.
	Routes map[federation.ServicePort]Route
	// PodRoutes are the ports of imported headless services' pods. Each has Pod set, and one
	// target at most: the pod's cluster.
	PodRoutes map[PodPort]Route
	// Served are the exported service ports of this cluster with their endpoints:
	// what the ingress may serve, and what a local target resolves to.
	Served map[federation.ServicePort]Served
	// Bundles are the PEM trust bundles of the members' trust domains, by trust
	// domain, never merged. A gateway adds them to the one that it was started with.
	Bundles map[federation.TrustDomain][]byte
	// Operators are this cluster's operator replicas: where the ingress passes
	// gossip streams on to.
	Operators []Operator
}

// Same says whether two tables differ in nothing. Routes that are the same map are not looked at.
func (t *Table) Same(o *Table) bool {
	if !federation.SameMap(t.Routes, o.Routes) && !maps.EqualFunc(t.Routes, o.Routes, func(a, b Route) bool { return a.equal(&b) }) {
		return false
	}
	a, b := *t, *o
	a.Routes, b.Routes = nil, nil
	return reflect.DeepEqual(a, b)
}

// TableVersion orders the tables that reach a gateway.
type TableVersion struct {
	Epoch    uint64 // the leader's fencing epoch
	Feeder   string // the operator replica that computed it
	Sequence uint64 // counts that feeder's tables, from 1
}

// Follows says whether v is o or a later table of the same feeder.
func (v TableVersion) Follows(o TableVersion) bool {
	return v.Epoch == o.Epoch && v.Feeder == o.Feeder && v.Sequence >= o.Sequence
}

// Place is where a cluster stands by the word of the federation's authority; not Attested is
// nowhere.
type Place struct {
	federation.Location
	Attested bool
}

// Peer is another member as a gateway needs it.
type Peer struct {
	Cluster     federation.ClusterName
	Region      federation.Region
	Place       Place
	TrustDomain federation.TrustDomain
	Gateways    []federation.GatewayAddress
}

// Operator is one operator replica of this cluster.
type Operator struct {
	Name          string
	GossipAddress string // "ip:port" inside the cluster
	Leader        bool
}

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
	// Forbidden are the clusters that would be targets, but for a residency, by name.
	Forbidden []federation.ClusterName
	// Unsettled: the shares are on their way elsewhere by the health of the targets, or will be
	// after the dwell time; see Table.Unsettled.
	Unsettled bool
	// Tiers are tried in order; a later one only when no earlier one has a usable
	// target. Targets of all tiers are distinct clusters.
	Tiers []Tier
	// Rule names what ordered the tiers: a policy's ID or "default".
	Rule string
	// Shed is the part of new connections, in thousandths, that is refused: nothing has
	// headroom for it.
	Shed uint16
	// Priority is the class by which its connections share bandwidth; empty is Normal.
	Priority federation.Priority
	// Residencies bind the targets, and us as the caller; see Table.Permits.
	Residencies []BoundResidency
	// Promise is how long acceptance may take for 99 of 100 connections; 0 is not promised.
	// Gateways count those that take longer, and route by nothing of it.
	Promise time.Duration
	// HTTP holds the timeouts and retries of requests, where AppProtocol promises HTTP.
	HTTP federation.HTTPPolicy `json:",omitzero"`
}

func (r *Route) equal(o *Route) bool {
	return r.Port == o.Port && r.EgressPort == o.EgressPort && r.AppProtocol == o.AppProtocol && r.EarlyData == o.EarlyData &&
		r.Pod == o.Pod && r.Affinity == o.Affinity && r.Rule == o.Rule && r.Shed == o.Shed && r.Priority == o.Priority && r.Promise == o.Promise && r.Unsettled == o.Unsettled &&
		slices.Equal(r.Forbidden, o.Forbidden) && sameResidencies(r.Residencies, o.Residencies) && r.HTTP.Equal(o.HTTP) &&
		slices.EqualFunc(r.Tiers, o.Tiers, func(a, b Tier) bool { return a.Region == b.Region && slices.Equal(a.Targets, b.Targets) })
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
	// endpoints where not all of the tier tell one.
	Weight uint32
	// Share is the part of new connections that goes to the target first, in thousandths; all
	// of a route's add up to 1000. Where no target has one, the tiers alone decide.
	Share uint16
	// LastResort marks a target whose data path is dead, that drains or is drained, or
	// that is too far: kept so that a wrong verdict cannot remove the
	// last route (fail static), tried only when everything else is exhausted.
	LastResort bool
}

// Served is one exported service port of the own cluster.
type Served struct {
	Port federation.ServicePort
	// Endpoints are "ip:port" of ready endpoints or, while there is none, of those that terminate
	// but still serve; sorted. Empty is allowed: the ingress answers NACK(NoEndpoint).
	Endpoints []string
	// Pods are the "ip:port" of a headless service's pods, ready or not, by the pod's name.
	Pods map[string]string
	// Affinity keeps each client, by its cluster and address, on one endpoint.
	Affinity bool
	// ProxyProtocol is set when the endpoints want a PROXY protocol header (version 2)
	// first of all on connections from a gateway.
	ProxyProtocol bool
	// Limit is how many connections this cluster's endpoints bear through one gateway: at
	// that many it refuses peers' streams, and local clients never. 0 is not stated.
	Limit uint32
	// Residencies bind the callers; see Table.Permits.
	Residencies []BoundResidency
}

// GatewayReport is what a gateway tells its operator: its own evidence.
type GatewayReport struct {
	Instance string // the replica's name
	// Advertise is where peers reach it ("host:port"); Local is the IP on which its
	// egress ports listen.
	Advertise string
	Local     string
	// LocalIPs are all IPs on which its egress ports listen, Local first: one of each IP family
	// that its pod has. Nil is a gateway that does not say, and listens on Local alone.
	LocalIPs []string
	// RoutesPods says that the gateway listens on the ports of Table.PodRoutes.
	RoutesPods bool
	// CarriesUDP says that the gateway listens on the egress ports of UDP routes, and serves UDP ports.
	CarriesUDP bool
	// Applied is the version of the table in force.
	Applied TableVersion
	// Paths is what the gateway's probes say of each peer gateway.
	Paths []PathReport
	// FailedPorts are egress ports that could not be opened, with the reason. That of a pod's
	// route stands under its service port, and the reason names the pod.
	FailedPorts map[federation.ServicePort]string
	// Draining is set from SIGTERM on: no new clients should be sent here.
	Draining bool
	// TrustErrors maps peer clusters to the last identity error seen on dialling
	// them, e.g. a certificate from an unknown authority. Empty when there is none.
	TrustErrors map[federation.ClusterName]string
	// Uses is what goes on at the endpoints of our own cluster through this gateway; a
	// port that is not in it is at rest. Nil is unknown: a gateway that does not count.
	Uses map[federation.ServicePort]PortUse
	// Calls is what became of local clients' connections to imported services; a port
	// that is not in it was not called. Nil is unknown: a gateway that does not count.
	Calls map[federation.ServicePort]PortCalls
	// Drills is what it measures, or has measured last, in drills.
	Drills []federation.DrillReading
	// Obstacles are the faults that it cannot make, Faults how it fares with those that it was asked for.
	Obstacles []federation.FaultObstacle
	Faults    []federation.FaultStatus
	// Unsettled is the table in force's.
	Unsettled Unsettled
}

// PortCalls is one gateway's count of local clients' connections to one imported port,
// over the last UseWindow.
type PortCalls struct {
	// Outcomes are acceptances, refusals and breaks; Failed those that were none of the
	// client's doing and no acceptance.
	Outcomes, Failed uint32
	// Slowest is how long the acceptance took, p99, from the client's connection on; 0
	// while nothing was accepted.
	Slowest time.Duration
	// Late is how many acceptances took longer than the Route's Promise; at most Outcomes.
	Late uint32
}

// UseWindow is how far back a PortUse or PortCalls counts outcomes.
const UseWindow = 10 * time.Second

// PortUse is one gateway's count at one service port of its own cluster.
type PortUse struct {
	// InFlight are the connections that endpoints hold now: peers' and local clients'.
	InFlight uint32
	// Ended are the peers' streams that came to an end within UseWindow, and Failed
	// those of them that no endpoint took, or that the endpoint reset; at most Ended.
	Ended, Failed uint32
}

// PathState is a gateway's own view of one peer gateway.
type PathState string

// The states of a path. PathUnknown is said until the first answer or refusal.
const (
	PathUp      PathState = "Up"
	PathDown    PathState = "Down"
	PathUnknown PathState = "Unknown"
)

// PathReport is one gateway's evidence on one peer gateway.
type PathReport struct {
	Cluster federation.ClusterName
	Address string
	State   PathState
	// RTT is smoothed; 0 is unmeasured.
	RTT time.Duration
	// Silence is how long ago the last sign of life was, as of the report; before the first one,
	// for how long it has been waited for.
	Silence time.Duration
	// Jitter is the smoothed deviation of RTT; 0 is unmeasured.
	Jitter time.Duration
	// Loss is the part of our segments to it that had to be sent again, 0 to 1, over
	// about the last 100 s of beats, as the kernel counts: the direction from us to it.
	Loss float64
	// Refused is set when the peer's host answered and refused: the host lives, its
	// gateway does not.
	Refused bool
	// Hung is set when the peer's host took the latest connection and its gateway said
	// nothing on it within the dial timeout.
	Hung bool
	// Unheard is set when the peer's own beats went on coming after it had stopped
	// answering ours: it does not hear us.
	Unheard bool
	// Draining is set when the peer gateway has said that it is going.
	Draining bool
	// Cause says why it is down: "silent for 612ms on 2 connections", "connection refused".
	Cause string
}
