package identity

import (
	"fmt"
	"maps"

	"github.com/causeway-mesh/causeway/federation"
)

// Exclusive is a trust domain that belongs to one cluster.
type Exclusive struct {
	TrustDomain federation.TrustDomain
	// Bundle holds its roots, as PEM. It is ignored, and may be empty, where SetBundle or SetBundles
	// gives the domain a bundle: the two are never merged.
	Bundle string
}

// SetExclusive replaces the clusters that have a trust domain to themselves. A certificate of such
// a domain is then trusted for no other cluster, and a certificate for such a cluster in no other
// domain. On error nothing changes.
func (s *Source) SetExclusive(clusters map[federation.ClusterName]Exclusive) error {
	s.mu.Lock()
	same := maps.Equal(s.exclusive, clusters)
	s.mu.Unlock()
	if same {
		return nil
	}
	if _, err := parseBundles(exclusiveBundles(clusters)); err != nil {
		return err
	}
	s.mu.Lock()
	s.exclusive = maps.Clone(clusters)
	s.mu.Unlock()
	return s.trust()
}

// CheckBundle says why pem cannot be the bundle of a trust domain.
func CheckBundle(td federation.TrustDomain, pem []byte) error {
	_, err := parseBundles(map[federation.TrustDomain][]byte{td: pem})
	return err
}

func exclusiveBundles(clusters map[federation.ClusterName]Exclusive) map[federation.TrustDomain][]byte {
	out := map[federation.TrustDomain][]byte{}
	for _, e := range clusters {
		if e.Bundle != "" {
			out[e.TrustDomain] = []byte(e.Bundle)
		}
	}
	return out
}

// checkExclusive refuses an identity that crosses the border of an exclusive trust domain.
func (m *material) checkExclusive(id ID) error {
	for cluster, e := range m.exclusive {
		if (cluster == id.Cluster) != (e.TrustDomain == id.TrustDomain) {
			return fmt.Errorf("%w: it is for %s, and trust domain %s belongs to cluster %s alone, which has no other", ErrUntrusted, id, e.TrustDomain, cluster)
		}
	}
	return nil
}
