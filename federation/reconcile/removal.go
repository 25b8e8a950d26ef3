package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// GossipPeers is PeerAddresses without the seeds that were removed. stored may be nil.
func (s *Spec) GossipPeers(stored *policystore.State) map[federation.ClusterName][]string {
	if stored == nil {
		return s.PeerAddresses(nil)
	}
	peers := s.PeerAddresses(stored.Members)
	for c := range stored.Removed {
		delete(peers, c)
	}
	return peers
}

// RemovalObstacle says why an author's removal of a cluster does not count here; "" if it does.
func (s *Spec) RemovalObstacle(admitted Admitted, author, cluster federation.ClusterName) string {
	switch {
	case author == cluster:
		return "a cluster cannot remove itself: run `causewayctl leave` in it, or remove it with the --context of another author"
	case !s.MayAuthor(author):
		return fmt.Sprintf("cluster %s is not an author of the federation, and only authors remove: give the --context of one of %v", author, s.Authors)
	case s.admittedThrough(admitted, author, cluster):
		return fmt.Sprintf("the admission of %s rests on %s, and would end with it: use an author that %s has not admitted, "+
			"or set authority.authors in every cluster", author, cluster, cluster)
	}
	return ""
}

// admittedThrough reports whether the admission of c was signed by author, or by a cluster of which that holds.
// An anchored admission rests on nobody.
func (s *Spec) admittedThrough(admitted Admitted, c, author federation.ClusterName) bool {
	for range len(admitted) { // clusters that the settings trust may have admitted each other
		a, ok := admitted[c]
		if !ok || s.Charter.Anchored(c) {
			return false
		}
		if c = a.Author; c == author {
			return true
		}
	}
	return false
}

// Removal says what removing a cluster would do, or how far that has come. s has the admissions in force.
func (s *Spec) Removal(stored *policystore.State, cluster federation.ClusterName) explain.Removal {
	removed, done := stored.Removed[cluster]
	domain := cmp.Or(removed.TrustDomain, stored.Members[cluster].TrustDomain, s.Admissions[cluster].TrustDomain, s.Domains[cluster])
	out := explain.Removal{
		Cluster: string(cluster), TrustDomain: string(domain), Known: done || domain != "" || stored.UntrustedMembers[cluster] != "",
		Obstacle: s.removalObstacle(stored, cluster), Enrolled: removed.Enrolled, Members: []explain.RemovalProgress{},
	}
	if done {
		record := removedCluster(removed.Removal)
		out.Removed = &record
	}
	for _, c := range slices.Sorted(maps.Keys(s.Admissions)) {
		if c != cluster && s.admittedThrough(s.Admissions, c, cluster) {
			out.Dependents = append(out.Dependents, string(c))
		}
	}
	for _, c := range slices.Sorted(maps.Keys(stored.Members)) {
		if c == cluster {
			continue
		}
		if stored.Members[c].TrustDomain == domain {
			out.SharesDomainWith = append(out.SharesDomainWith, string(c))
		}
		out.Members = append(out.Members, explain.RemovalProgress{Name: string(c), State: removalState(stored, removed, c)})
	}
	return out
}

// removalObstacle says why this cluster may not remove another now.
func (s *Spec) removalObstacle(stored *policystore.State, cluster federation.ClusterName) string {
	if own, removed := stored.Removed[s.Cluster]; removed {
		return own.String() + ", and can remove no other"
	}
	own := 0
	for _, r := range stored.Removed {
		if r.Author == s.Cluster {
			own++
		}
	}
	if own >= federation.MaxRemovals {
		return fmt.Sprintf("cluster %s has removed %d clusters, which is the limit: use another author", s.Cluster, own)
	}
	anchored := s.Under(s.Anchored(stored)) // the removal writes the anchors first
	return cmp.Or(anchored.RemovalObstacle(s.Admissions, s.Cluster, cluster), s.heirObstacle(cluster))
}

func removalState(stored *policystore.State, r policystore.Removed, member federation.ClusterName) explain.RemovalState {
	switch presence, present := stored.Presence[member]; {
	case !present:
		return explain.RemovalAway
	case r.Revision == 0 || presence.Applied < r.Revision:
		return explain.RemovalPending
	case slices.Contains(presence.IgnoredRemovals, r.Cluster):
		return explain.RemovalIgnored
	}
	return explain.RemovalApplied
}

func removedCluster(r federation.Removal) explain.RemovedCluster {
	return explain.RemovedCluster{Name: string(r.Cluster), Author: string(r.Author), Reason: r.Reason, Time: r.Time}
}
