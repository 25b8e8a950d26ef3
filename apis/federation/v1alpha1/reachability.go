package v1alpha1

// GatewayStatus is one of this cluster's gateway replicas as other clusters reach it.
type GatewayStatus struct {
	// instance is the name of the replica's Pod.
	Instance string `json:"instance"`

	// address is what other clusters dial. It is empty while the replica has none.
	// +optional
	Address string `json:"address,omitempty"`

	// reachedBy is how many other clusters have a heartbeat connection to this replica. It is
	// unset while the replica has not reported this.
	// +optional
	ReachedBy *int32 `json:"reachedBy,omitempty"`

	// notReachedBy names the first 16 other clusters that have no heartbeat connection to this replica
	// and are not known to be down.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	NotReachedBy []string `json:"notReachedBy,omitempty"`
}

// ConditionGatewaysReachable says whether other clusters can connect to this cluster's gateways.
// Ready does not depend on it: a cluster that only dials out is called over its own tunnels.
// True: Reached. False: NotReached, PartlyReached, OutboundOnly. Unknown: NoPeer, Pending.
const ConditionGatewaysReachable = "GatewaysReachable"

// Reasons of GatewaysReachable.
const (
	// ReasonReached means that every peer that is not down has connected to every gateway.
	ReasonReached = "Reached"
	// ReasonPartlyReached means that some peers do not reach some gateways; the message names them.
	ReasonPartlyReached = "PartlyReached"
	// ReasonNotReached means that no peer has connected to any gateway.
	ReasonNotReached = "NotReached"
	// ReasonOutboundOnly means that the cluster is configured to accept no connections from peers.
	ReasonOutboundOnly = "OutboundOnly"
	// ReasonNoPeer means that there is no other member that could connect.
	ReasonNoPeer = "NoPeer"
)

// LabelGatewayPorts marks a selectorless LoadBalancer Service in SystemNamespace that exposes all gateway
// replicas, each on the port that is named after its pod. The operator writes the Service's EndpointSlices.
const LabelGatewayPorts = GroupName + "/gateway-ports"

// ConfigMapTrust is the ConfigMap in SystemNamespace whose key ca.crt has this cluster's own entry of
// spec.trustBundles. Gateways mount it, for issuers that give no ca.crt.
const ConfigMapTrust = "causeway-trust"
