package reconcile

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// Config is fixed for the life of a State.
type Config struct {
	// Replica is the operator's pod, and GossipAddress where local gateways reach its gossip listener.
	Replica, GossipAddress string
	// GatewayGrace is how long a gateway that is not connected is expected back.
	GatewayGrace time.Duration
	// LoadTimeout bounds how long a new leader waits for the endpoints of its own exports.
	LoadTimeout time.Duration
	// OnPanic is that of routing.Router. With nil, as in the simulation, no panic is contained.
	OnPanic func(subject string, value any)
}

// Inputs is what a round decides from, beside gossip. Times are on the driver's monotonic clock.
//
// A State keeps what Inputs refers to, and recognizes what has not changed by its address: a driver
// replaces a Spec, a store state or a map when it changes, and never writes to one.
type Inputs struct {
	// Spec is nil outside a federation.
	Spec *Spec
	// Epoch is 0 unless this replica leads, which it has done since LeaderSince.
	Epoch       uint64
	LeaderSince time.Duration
	// APIServerLost says that the leader's API server does not answer.
	APIServerLost bool
	// LeaseOverdue says that a renewal of its Lease is late, and LeaseLost that its controllers have stopped writing.
	LeaseOverdue, LeaseLost bool

	Store    Store
	Local    Local
	Gateways Gateways
	Drills   Drills
	// Connections is passed on to the View.
	Connections Connections
	// Wall is the wall clock, for times that an earlier process has recorded.
	Wall time.Time
	// Looks are those that this cluster asks for.
	Looks []federation.Look
}

// Store is what is known of the policy store.
type Store struct {
	// State is the last one read in this leader term, or the one that an earlier leader kept. It stays
	// when the store is lost, and is nil while there is neither.
	State *policystore.State
	// Client is the status of the connection; the zero value without one.
	Client policystore.Status
	// Asked is a moment before Client was taken.
	Asked time.Duration
}

// Local is what this cluster's controllers have found.
type Local struct {
	// TCP and UDP are the endpoints of exported services by port. A service in TCP has been looked up.
	TCP, UDP map[federation.ServiceName]map[uint16]PortEndpoints
	// Egress has the listening port of each import. While it is nil no table is published.
	Egress    map[federation.ServicePort]routing.EgressPort
	PodEgress map[table.PodPort]uint16
	// Access is nil where no controller provides AccessPolicies.
	Access *AccessPolicies
	// HTTPRules is nil where no controller provides routes.
	HTTPRules *HTTPRules
	// Residency is nil where no controller provides the rules.
	Residency *LocalResidency
	// Holds is nil where no controller keeps them.
	Holds *KeptHolds
	// Unaccepted are the RoutingPolicies that have a mistake, by namespace and name.
	Unaccepted []federation.UnacceptedPolicy
}

// Drills is this operator's own part in the drills under way.
type Drills struct {
	// Involved says that the gateways hold an order.
	Involved bool
	// Struck are the places that drills cut off now, wherever they are.
	Struck []federation.DrillTarget
	// Faults are the faults that the operator injects, and Obstacles those that it cannot.
	Faults    []federation.FaultStatus
	Obstacles []federation.FaultObstacle
}

// Connections is how the driver's connections fare. The fields are those of View.
type Connections struct {
	StoreSynced                bool
	Store                      StoreStatus
	Gossip                     GossipStatus
	NameConflict, Registration string
	CallersUnknown             string
}

// round is the Inputs at one moment.
type round struct {
	Inputs
	cfg Config
	now time.Duration
	// self is empty outside a federation, and stored is empty while the store's content is unknown.
	self   federation.ClusterName
	stored *policystore.State
	// Peers are zero until gossip has answered.
	Peers Peers
	// storeReplaced says that the federation has a newer store, and leaseWithheld that this one grants no lease for that or another reason.
	storeReplaced, leaseWithheld bool
	// gathered is nil until evidence has been called.
	gathered *destination.Evidence
	// rolling is what gated has returned, or nil.
	rolling *gatedServices
}

// informed says whether there is a federation whose stored content is known.
func (r *round) informed() bool { return r.Spec != nil && r.Store.State != nil }

// awaitsGateway says whether a registered gateway may still be about to connect: a new leader hears
// from them one by one.
func (r *round) awaitsGateway() bool {
	if r.Spec == nil || r.now-r.LeaderSince > r.cfg.GatewayGrace {
		return false
	}
	for _, a := range r.stored.Members[r.self].Gateways {
		if _, heard := r.Gateways[a.Instance]; !heard {
			return true
		}
	}
	return false
}
