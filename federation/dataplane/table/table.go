package table

import (
	"maps"
	"reflect"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// Table is what a gateway needs to carry traffic without asking the control plane: for one
// consumer cluster, every import's targets in tiers, the peers to reach them
// through, and what this cluster itself serves to others. It is immutable once
// published.
type Table struct {
	// Version stamps the table: a gateway drops what is not newer.
	Version Version
	// Self is the consumer cluster that the table was computed for.
	Self       federation.ClusterName
	Federation string
	// Region is the one that Self is registered in; empty from an operator that does not say. It only
	// labels metrics: residency rules go by Place.
	Region federation.Region `json:",omitempty"`
	// Place is the location of Self.
	Place Place
	// PolicyAge is how old the residency rules were when the table was made, rounded up to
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
	// Access holds who may call the services in Served. A service without an entry is open to all.
	Access map[federation.ServiceName]*access.Rules
	// ServiceHealth has the services of this cluster that have a health path.
	ServiceHealth map[federation.ServiceName]ServiceHealth `json:",omitempty"`
	// Bundles are the PEM trust bundles of the members' trust domains, by trust
	// domain, never merged. A gateway adds them to the one that it was started with.
	Bundles map[federation.TrustDomain][]byte
	// Operators are this cluster's operator replicas, to which the ingress forwards
	// gossip streams.
	Operators []Operator
	// NoCallers says that no peer has a connection to any gateway of this cluster, so that a new
	// gateway need not wait for one. False is also that the operator does not know.
	NoCallers bool
	// Replicas are those of this cluster's gateways whose zone is known, by instance.
	Replicas map[string]Replica `json:",omitempty"`
	// Transit says that this cluster relays tunnels between its peers.
	Transit bool `json:",omitempty"`
	// InstanceID is this cluster's. It is not known outside the federation, and so keeps a session's cookie from revealing its pod.
	InstanceID string `json:",omitempty"`
}

// Replica is one of this cluster's gateways.
type Replica struct {
	Zone federation.Zone
	// Drained says that its zone is out of use, and that another replica takes its clients.
	Drained bool `json:",omitempty"`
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

// Version orders the tables that reach a gateway.
type Version struct {
	Epoch    uint64 // the leader's fencing epoch
	Feeder   string // the operator replica that computed it
	Sequence uint64 // counts that feeder's tables, from 1
}

// Follows says whether v is o or a later table of the same feeder.
func (v Version) Follows(o Version) bool {
	return v.Epoch == o.Epoch && v.Feeder == o.Feeder && v.Sequence >= o.Sequence
}

// Place is a cluster's location as the federation's authority has signed it. A location that is
// not Attested satisfies no residency rule.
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
	// Drained names those of Gateways whose zone is drained. They are tried after the others.
	Drained []string `json:",omitempty"`
	// Transit says that it relays tunnels to other peers.
	Transit bool `json:",omitempty"`
}

// Operator is one operator replica of this cluster.
type Operator struct {
	Name          string
	GossipAddress string // "ip:port" inside the cluster
	Leader        bool
}
