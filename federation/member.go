package federation

import (
	"slices"
	"time"
)

// Member is one cluster's registration in the federation: durable, in the
// policy store, written by the cluster itself.
type Member struct {
	Name         ClusterName
	Region       Region
	Zone         Zone
	Jurisdiction Jurisdiction
	TrustDomain  TrustDomain
	// InstanceID is the UID of the cluster's kube-system namespace. It tells two
	// clusters apart that claim one name.
	InstanceID string
	// Gateways are the advertised addresses of the cluster's gateway replicas, at
	// most MaxGatewaysPerCluster, ordered by Instance.
	Gateways []GatewayAddress
	// APIServerLost: the cluster's leader says that its API server does not answer. It
	// goes on carrying, speaking and feeding on what it last knew.
	APIServerLost bool
	// LeaseLost narrows APIServerLost to writes: the leader cannot renew its Lease, and still follows its endpoints.
	LeaseLost bool `json:",omitempty"`
	// Epoch is that of the leader that has written this; 0 is one that did not tell. A leader
	// that finds a newer one's is not the last, and writes no more.
	Epoch uint64
	// Level is the lowest protocol level among the leader and its connected gateways.
	Level Level `json:",omitempty"`
	// Transit says that the cluster relays tunnels between other members.
	Transit bool `json:",omitempty"`
	// Trust is a rotation.Statement, as JSON.
	Trust string
	// Restored changes whenever the cluster is restored from a backup, and is empty if it never was.
	Restored string `json:",omitempty"`
}

// Blind reports whether the cluster's leader cannot read its API server, so that it may list pods that have gone.
func (m Member) Blind() bool { return m.APIServerLost && !m.LeaseLost }

// GatewayAddress is where one gateway replica takes connections from peers.
type GatewayAddress struct {
	Instance string // the replica's name (its pod's); unique in its cluster
	Address  string // "host:port", reachable from every other member
	// SecondIP is the address of the other IP family at which a dual-stack gateway has the same port.
	SecondIP string `json:",omitempty"`
	// Zone is that of the replica's node; empty is unknown.
	Zone Zone `json:",omitempty"`
}

// MaxGatewaysPerCluster bounds how many gateway replicas a cluster advertises;
// more are ignored and reported.
const MaxGatewaysPerCluster = 16

// Export is one cluster's signed word that a service may be reached from the
// federation (a ServiceExport that passed validation).
type Export struct {
	Cluster ClusterName
	Service ServiceName
	// Ports are the TCP ports; OtherPorts are the UDP and SCTP ones. See CarriedPorts.
	Ports, OtherPorts []ExportedPort
	// Order is the place in the global order that the store gave this export at
	// its first publication. The lowest Order decides a conflict between exports
	// of one service: KEP-1645's "oldest wins", as far as clocks allowed to tell then.
	Order uint64
	// Created is when the ServiceExport was made, by its cluster's clock and in whole
	// seconds; zero is not known, or not to be believed. It is written with Order, and
	// gives a place to other exports that come later. Nothing else may compare it.
	Created time.Time
	// EarlyData says that the service's first bytes may be sent, and after a
	// failure be sent again elsewhere, before a remote endpoint has accepted.
	EarlyData bool
	Headless  bool
	// Labels are the ServiceExport's, for policies that name services by label; at most
	// MaxExportLabels, the first by name.
	Labels map[string]string
	// Kept are the service's residency rules that have outlived their source. Each reader derives them, and gives all
	// exports of the service the same. They are not written, but a stored export may have copies of labels only.
	Kept []ResidencyCopy `json:",omitempty"`
	// Residency is where the service's bytes may go by the word of this export. It binds all
	// exports of the service, beside those of policies.
	Residency Residency
	// Properties are nil in the export of an operator that does not publish them.
	Properties *ServiceProperties
	// Pods are a headless export's, at most MaxExportPods in all.
	Pods []PodSet
	// Audience is nil for an export without access rules.
	Audience *Audience `json:",omitempty"`
	// Fence is set while the service has an active cluster.
	Fence Fence `json:",omitzero"`
}

// MaxExportLabels bounds the labels of one export.
const MaxExportLabels = 32

// ExportedPort is one port of an exported service.
type ExportedPort struct {
	Name        string
	Port        uint16
	Protocol    Protocol
	AppProtocol string
}

// Protocol is a transport protocol as Kubernetes writes it.
type Protocol string

// The protocols that a Service port can have. Causeway carries TCP and UDP; SCTP ports
// appear in imports, and a condition says that they are not carried.
const (
	TCP  Protocol = "TCP"
	UDP  Protocol = "UDP"
	SCTP Protocol = "SCTP"
)

// JoinAddresses are the addresses of the member's gateways that a newcomer can dial.
func (m Member) JoinAddresses() (out []string) {
	for _, g := range m.Gateways {
		for _, address := range g.Addresses() {
			if !g.OutboundOnly() && !slices.Contains(out, address) && len(out) < MaxGatewaysPerCluster {
				out = append(out, address)
			}
		}
	}
	return out
}
