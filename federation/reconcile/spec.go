package reconcile

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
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
	// Voters are the clusters that run a voting member of the built-in store.
	Voters   []federation.ClusterName
	Recovery Recovery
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

// noNewFence says why this founder may be a second one, whose federation runs on without it; "" if nothing suggests that.
func (s *Spec) noNewFence(st *policystore.State) string {
	unknown := slices.DeleteFunc(slices.Clone(s.UnknownVoters), func(c federation.ClusterName) bool {
		_, removed := st.Removed[c]
		return removed || slices.Contains(s.Charter.Voters, c) && len(s.Charter.Roster.Entries) == 0 // only a member gets there undeclared
	})
	if len(unknown) == 0 {
		return ""
	}
	return fmt.Sprintf("store.members names %v, which this founder has never admitted, so it opens no new fence: it may have been rebuilt, while its federation serves the data elsewhere. "+
		"If so, run `causewayctl leave` here, and join with `causewayctl token create --replace %s`. Otherwise let those clusters join, or take them out of store.members", unknown, s.Cluster)
}

// Authority says who the authors are, where the members are, and what the authors have signed. s has the
// admissions in force. The policies come with the version that is in force here, in the order of the result's.
func (s *Spec) Authority(st *policystore.State) (explain.Authority, []federation.Policy) {
	out := explain.Authority{
		Cluster: string(s.Cluster), Overrides: s.overridesCharter(), Obstacle: s.AmendObstacle(),
		Charter: explain.Charter{Sequence: s.Charter.Sequence, Authors: names(s.Charter.Authors), Voters: names(s.Charter.Voters)},
		Authors: names(s.Authors), Members: []explain.AuthorityMember{}, Values: []explain.AuthoredValue{},
	}
	for _, c := range slices.Sorted(maps.Keys(st.Members)) {
		presence, present := st.Presence[c]
		out.Members = append(out.Members, explain.AuthorityMember{
			Name: string(c), Author: s.MayAuthor(c), Region: string(s.Locations[c].Region), Jurisdiction: string(s.Locations[c].Jurisdiction),
			RegisteredRegion: string(st.Members[c].Region), Away: !present,
			Pending: present && presence.Applied < st.CharterRevision,
		})
	}
	var policies []federation.Policy
	for _, p := range s.admitted(s.policiesOf(st)) {
		h := held(p, nil, *st, federation.Member{Name: s.Cluster, Region: s.Region})
		if h.Holds {
			p = h.InForce()
		}
		policies, out.Values = append(policies, *p), append(out.Values, policyValue(p))
	}
	notePromotions(out.Values, policies, st)
	noteConflicts(out.Values, policies, st)
	out.Values = append(out.Values, s.keptValues(st)...)
	for _, r := range s.exportRulesOf(st) {
		if s.MayAuthor(r.Signer()) {
			out.Values = append(out.Values, rulesValue(r))
		}
	}
	for _, d := range st.Drains {
		if s.MayAuthor(d.ID.Origin) && !s.revokes(d.ID, 0) {
			v := explain.AuthoredValue{Kind: explain.KindDrain, Origin: string(d.ID.Origin), Name: d.ID.Name, Says: fmt.Sprintf("%s, by %q", d.Place(), d.By)}
			v.Drain = &explain.DrainTarget{Region: string(d.Region), Cluster: string(d.Cluster), Zone: string(d.Zone)}
			if d.Service != (federation.ServiceName{}) {
				v.Drain.Service = d.Service.String()
			}
			out.Values = append(out.Values, v)
		}
	}
	return out, policies
}

// notePromotions adds to the values of policies what follows from other policies, exports and members.
func notePromotions(values []explain.AuthoredValue, policies []federation.Policy, st *policystore.State) {
	last := map[federation.ServiceName]uint32{}
	for _, p := range policies {
		for i := 0; p.Active.IsSet() && i < len(p.Targets); i++ {
			last[p.Targets[i]] = max(last[p.Targets[i]], p.Active.Promotion, fence.Stated(st.Exports[p.Targets[i]]))
		}
	}
	for at, p := range policies {
		for i := 0; p.Active.IsSet() && i < len(p.Targets); i++ {
			values[at].LastPromotion, values[at].Replaced = max(values[at].LastPromotion, last[p.Targets[i]]), p.Replaced(st.Members)
			if !slices.ContainsFunc(policies, func(o federation.Policy) bool { return !o.Active.IsSet() && o.Places(p.Targets[i]) }) {
				for _, c := range federation.Rivals(p.Active.Cluster, st.Exports[p.Targets[i]]) {
					values[at].Rivals = append(values[at].Rivals, string(c))
				}
			}
			for _, e := range st.Exports[p.Targets[i]] {
				checked := e.Properties != nil && (e.Properties.CheckPort != 0 || e.Properties.HasPrimaryCheck)
				if !checked && !slices.Contains(values[at].Unchecked, string(e.Cluster)) {
					values[at].Unchecked = append(values[at].Unchecked, string(e.Cluster))
				}
			}
		}
	}
}

func (s *Spec) overridesCharter() bool {
	moved := func(p federation.Placement) bool {
		return s.Incarnation(p.Cluster) == p.Incarnation && s.Locations[p.Cluster] != p.Location()
	}
	return len(s.Charter.Authors) > 0 && !slices.Equal(sortedSet(s.Authors), s.Charter.Authors) || slices.ContainsFunc(s.Charter.Placements, moved)
}

func names(clusters []federation.ClusterName) []string {
	out := make([]string, len(clusters))
	for i, c := range clusters {
		out[i] = string(c)
	}
	return out
}

// Believe selects the admissions that count here. stored are validly signed, the oldest first, and
// registered has the trust domain of each member. An admission counts if
//   - its author may author, and is trusted by the Spec itself or by an admission that counts, so
//     that admissions cannot keep each other in force;
//   - it gives the cluster the trust domain that goes with its name;
//   - neither the Spec nor a registration gives that name another trust domain, or that trust domain
//     another name;
//   - no older one for the same name counts, and the charter has not retired it.
//
// The charter's anchors count without an author. One gives way to a signed admission of the same token, whose
// author withdraws it when the cluster leaves.
func (s *Spec) Believe(stored []federation.Admission, registered map[federation.ClusterName]federation.TrustDomain) Admitted {
	out, restated := Admitted{}, map[federation.Incarnation]bool{}
	fits := func(a federation.Admission) bool {
		return a.TrustDomain == federation.ClusterTrustDomain(s.Federation, a.Cluster) && !contradicts(s.Domains, a) && !contradicts(registered, a) &&
			!slices.Contains(s.Charter.Retired, a.Incarnation())
	}
	for _, anchor := range s.Charter.Anchors {
		if a := anchor.Admission(s.Federation); fits(a) {
			out[a.Cluster], restated[a.Incarnation()] = a, true
		}
	}
	for grown := true; grown; {
		grown = false
		for _, a := range stored {
			held, taken := out[a.Cluster]
			free := !taken && len(out) < federation.MaxAdmissions || restated[a.Incarnation()]
			anchored := s.Bundles[a.AuthorDomain] != nil || out[a.Author].TrustDomain == a.AuthorDomain
			if !free || !anchored || !s.MayAuthor(a.Author) || !fits(a) {
				continue
			}
			if taken {
				a.Bundle, a.Location = held.Bundle, held.Location
			}
			out[a.Cluster], restated[a.Incarnation()], grown = a, false, true
		}
	}
	return out
}

func contradicts(domains map[federation.ClusterName]federation.TrustDomain, a federation.Admission) bool {
	for c, td := range domains {
		if (c == a.Cluster) != (td == a.TrustDomain) {
			return true
		}
	}
	return false
}

// With returns the Spec with the bundles and locations of admitted clusters. Its own entries win, but for
// an initial location that the charter replaces.
func (s *Spec) With(admitted Admitted) *Spec {
	if len(admitted)+len(s.Charter.Placements) == 0 {
		return s
	}
	out := *s
	out.Admissions = admitted
	out.Bundles, out.Locations = map[federation.TrustDomain][]byte{}, map[federation.ClusterName]federation.Location{}
	for _, a := range admitted {
		out.Bundles[a.TrustDomain], out.Locations[a.Cluster] = []byte(a.Bundle), a.Location
	}
	maps.Copy(out.Bundles, s.Bundles)
	maps.Copy(out.Locations, s.Locations)
	for _, p := range s.Charter.Placements {
		if _, set := s.Locations[p.Cluster]; out.Incarnation(p.Cluster) == p.Incarnation && (!set || s.Initial.Locations[p.Cluster]) {
			out.Locations[p.Cluster] = p.Location()
		}
	}
	return &out
}

// Admitted are the admissions in force, by the cluster that each admits.
type Admitted = map[federation.ClusterName]federation.Admission
