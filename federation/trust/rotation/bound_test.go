package rotation_test

import (
	"crypto/tls"
	"errors"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func TestAClustersIntermediateSignsForNoOtherCluster(t *testing.T) {
	ca := root()
	bound, named := must(ca.Intermediate("ca", "platform", identity.BoundUnit("a"))), must(ca.Intermediate("a intermediate"))
	retiredBy := func(cluster federation.ClusterName) []byte {
		return rotation.Keys{Roots: string(ca.CertPEM), RetiredCAs: []identity.KeyID{key(named.CertPEM)}}.Bundle(cluster)
	}
	for name, c := range map[string]struct {
		signer  *pki.Authority
		bundle  []byte
		cluster federation.ClusterName
		// leafOnly leaves the intermediate out of the chain.
		leafOnly, trusted bool
	}{
		"bound, for its cluster":           {signer: bound, bundle: ca.CertPEM, cluster: "a", trusted: true},
		"bound, for another":               {signer: bound, bundle: ca.CertPEM, cluster: "b"},
		"bound, as the bundle":             {signer: bound, bundle: bound.CertPEM, cluster: "b", leafOnly: true},
		"unbound and in use":               {signer: named, bundle: ca.CertPEM, cluster: "b", trusted: true},
		"retired by its cluster":           {signer: named, bundle: retiredBy("a"), cluster: "b"},
		"retired by a cluster it isn't of": {signer: named, bundle: retiredBy("b"), cluster: "a", trusted: true},
	} {
		chain := rotation.ParseDER(leaf(c.signer, c.cluster, identity.RoleOperator).Certificate)
		if c.leafOnly {
			chain = chain[:1]
		}
		source := identity.NewSource()
		if err := source.SetBundle(domain, c.bundle); err != nil {
			t.Fatal(err)
		}
		_, handshake := source.Verify(tls.ConnectionState{PeerCertificates: chain})
		_, stored := source.VerifyRested(chain)
		_, update := identity.VerifySigner(domain, c.bundle, chain)
		for use, err := range map[string]error{"a handshake": handshake, "a stored value": stored, "a key update": update} {
			if c.trusted && err != nil || !c.trusted && !errors.Is(err, identity.ErrUntrusted) {
				t.Errorf("%s, in %s: %v", name, use, err)
			}
		}
	}
}
