package healthlog

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// A key is rejected while its authority is not trusted, and accepted again afterwards without
// being sent again.
func TestKeyIsVerifiedAgain(t *testing.T) {
	ca, other := identitytest.NewCA(t, testDomain), identitytest.NewCA(t, testDomain)
	source := ca.Source(operator("us-west"))
	east := issue(t, ca, "us-east")
	verify, verified := verifyChain(source), 0
	ring := NewKeyring(func(chain []*x509.Certificate) (federation.ClusterName, error) {
		verified++
		return verify(chain)
	}, 5*time.Second)
	if _, err := ring.Learn(EncodeChain(east.Certificate), 0); err != nil {
		t.Fatal(err)
	}
	signed, err := Sign(east, flip.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if err := source.SetBundle(testDomain, other.Bundle()); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ring.Open(signed, 6*time.Second); !errors.Is(err, ErrUntrusted) {
		t.Errorf("after the bundle was replaced: %v", err)
	}
	if err := source.SetBundle(testDomain, ca.Bundle()); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ring.Open(signed, 10*time.Second); !errors.Is(err, ErrUntrusted) || verified != 2 {
		t.Errorf("%d verifications, %v: a refused key is tried again with each batch", verified, err)
	}
	if owner, _, err := ring.Open(signed, 12*time.Second); err != nil || owner != "us-east" {
		t.Errorf("after the bundle was put back: %q, %v", owner, err)
	}
}

// Verifying a chain is expensive, and sending it again is free.
func TestRefusedKeyIsNotVerifiedEachTimeThatItComes(t *testing.T) {
	ca, other := identitytest.NewCA(t, testDomain), identitytest.NewCA(t, testDomain)
	foreign := EncodeChain(issue(t, other, "us-east").Certificate)
	verify, verified := verifyChain(ca.Source(operator("us-west"))), 0
	ring := NewKeyring(func(chain []*x509.Certificate) (federation.ClusterName, error) {
		verified++
		return verify(chain)
	}, 5*time.Second)
	for i, want := range []int{1, 1, 1, 1, 1, 2, 2} {
		if _, err := ring.Learn(foreign, time.Duration(i)*time.Second); !errors.Is(err, ErrUntrusted) || verified != want {
			t.Errorf("after %d s: %d verifications, want %d; %v", i, verified, want, err)
		}
	}
}

func TestKeysOfOneOwnerAreBounded(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	ring := NewKeyring(verifyChain(ca.Source(operator("us-west"))), time.Hour)
	var last KeyID
	for range 2 * maxKeysPerOwner {
		ca.Now = ca.Now.Add(time.Second)
		l := issue(t, ca, "us-east")
		last = KeyOf(l.Certificate[0])
		if _, err := ring.Learn(EncodeChain(l.Certificate), 0); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(ring.keys); n != maxKeysPerOwner || ring.keys[last] == nil {
		t.Errorf("%d keys are kept, the newest: %t", n, ring.keys[last] != nil)
	}
}

const testDomain = "mesh.example.org"

func operator(c federation.ClusterName) identity.ID {
	return identity.ID{TrustDomain: testDomain, Federation: "prod", Cluster: c, Role: identity.RoleOperator}
}

func issue(t *testing.T, ca *identitytest.CA, c federation.ClusterName) *tls.Certificate {
	t.Helper()
	cert, err := tls.X509KeyPair(ca.Issue(operator(c)))
	if err != nil {
		t.Fatal(err)
	}
	return &cert
}

func verifyChain(s *identity.Source) func([]*x509.Certificate) (federation.ClusterName, error) {
	return func(chain []*x509.Certificate) (federation.ClusterName, error) {
		id, err := s.Verify(tls.ConnectionState{PeerCertificates: chain})
		return id.Cluster, err
	}
}
