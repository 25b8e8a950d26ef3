package reconcile

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Admitted are the admissions in force, by the cluster that each admits.
type Admitted = map[federation.ClusterName]federation.Admission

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
