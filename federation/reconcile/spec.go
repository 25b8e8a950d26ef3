package reconcile

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// Spec is the part of a cluster's MeshFederation that decisions depend on.
type Spec struct {
	Federation string
	Cluster    federation.ClusterName
	Region     federation.Region
	InstanceID string
	// Seeds are gateway addresses of other clusters, for the time before the store has been read.
	Seeds map[federation.ClusterName][]string
	// Exposed are the addresses at which Services expose the gateways, by instance. An empty one is
	// not known yet.
	Exposed map[string]string
	// Replicas are what Kubernetes says of the gateways' pods, by instance.
	Replicas map[string]Replica
	Bundles  map[federation.TrustDomain][]byte
	// Authors are the clusters whose policies, drains and drills count; empty is every member.
	Authors []federation.ClusterName
	// Locations are where the federation's authority says that clusters are.
	Locations      map[federation.ClusterName]federation.Location
	FlatPodNetwork bool
	// DenyByDefault closes the exports that no enforced AccessPolicy selects.
	DenyByDefault bool
	// Domains are the trust domains that the settings give to clusters.
	Domains map[federation.ClusterName]federation.TrustDomain
	Initial Initial
	// UnknownVoters are the clusters that a founder's values name as voters, and that it has not enrolled.
	UnknownVoters []federation.ClusterName
	// Charter is the one that Under has applied.
	Charter federation.Charter
	// Admissions are those whose bundles and locations With has added.
	Admissions Admitted
}

// Replica is one gateway's pod. An empty field is unknown.
type Replica struct {
	Zone federation.Zone
	// SecondIP is the address of the other IP family at which it is exposed.
	SecondIP string
}

// MayAuthor says whether a cluster's policies, drains and drills count here. Under a nil Spec none do.
func (s *Spec) MayAuthor(c federation.ClusterName) bool {
	return s != nil && (len(s.Authors) == 0 || slices.Contains(s.Authors, c))
}

// GatewayAddress is where peers reach one of our gateways; empty while that is not known.
func (s *Spec) GatewayAddress(r table.GatewayReport) string {
	if s != nil {
		if exposed, known := s.Exposed[r.Instance]; known {
			return exposed
		}
	}
	return r.Advertise
}

// Describe completes the address of one of our gateways, of which r is the last report.
func (s *Spec) Describe(a federation.GatewayAddress, r table.GatewayReport) federation.GatewayAddress {
	if replica, known := s.Replicas[a.Instance]; known {
		a.Zone, a.SecondIP = replica.Zone, replica.SecondIP
	}
	if at, err := netip.ParseAddrPort(a.Address); err == nil && len(r.LocalIPs) == 2 && at.Addr().String() == r.LocalIPs[0] { // peers dial the pod itself
		a.SecondIP = r.LocalIPs[1]
	}
	return a
}

// PeerAddresses are the gateways of the other members, and of the seeds that have registered none.
func (s *Spec) PeerAddresses(members map[federation.ClusterName]federation.Member) map[federation.ClusterName][]string {
	out := make(map[federation.ClusterName][]string, len(members))
	maps.Copy(out, s.Seeds)
	for name, m := range members {
		if name == s.Cluster || len(m.Gateways) == 0 {
			continue
		}
		addresses := make([]string, 0, len(m.Gateways))
		for _, g := range m.Gateways {
			addresses = append(addresses, g.Addresses()...)
		}
		out[name] = addresses
	}
	return out
}

// admitted are the policies of clusters that may author.
func (s *Spec) admitted(policies []*federation.Policy) []*federation.Policy {
	if len(s.Authors) == 0 {
		return policies
	}
	return slices.DeleteFunc(slices.Clone(policies), func(p *federation.Policy) bool { return !s.MayAuthor(p.Signer()) })
}

// attested are the locations that residency goes by. A cluster that registers another region than
// the authority names has none: one of the two is wrong, and residency has to hold.
func (s *Spec) attested(members map[federation.ClusterName]federation.Member) map[federation.ClusterName]federation.Location {
	out := make(map[federation.ClusterName]federation.Location, len(s.Locations))
	for name, at := range s.Locations {
		if m, ok := members[name]; ok && m.Region == at.Region {
			out[name] = at
		}
	}
	return out
}
