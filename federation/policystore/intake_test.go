package policystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

var (
	k       = schema.NewKeys("prod")
	service = federation.ServiceName{Namespace: "shop", Name: "x"}
)

func operator(c federation.ClusterName) identity.ID {
	return identity.ID{TrustDomain: "d", Federation: "prod", Cluster: c, Role: identity.RoleOperator}
}

// certificate is one that ca issues; id may be any.
func certificate(t testing.TB, ca *identitytest.CA, id identity.ID) *tls.Certificate {
	t.Helper()
	cert, err := tls.X509KeyPair(ca.Issue(id))
	if err != nil {
		t.Fatal(err)
	}
	return &cert
}

// exportBy is an export of cluster a, as cert would publish it.
func exportBy(t testing.TB, cert *tls.Certificate) item {
	t.Helper()
	return signed(t, cert, k.Export("a", service), must(schema.EncodeExport(federation.Export{Order: 1}, nil)))
}

func signed(t testing.TB, cert *tls.Certificate, key string, content []byte) item {
	t.Helper()
	return item{key, must(signature.Sign(cert, key, content)), 1}
}

func must(value []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return value
}

// reader trusts the authorities that a source does.
func reader(t testing.TB, source *identity.Source, change func(*Deps)) *mirror {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Endpoints = "prod", "b", []string{"http://127.0.0.1:1"}
	deps := Deps{Certificate: source.Certificate, VerifyChain: source.VerifyRested}
	if change != nil {
		change(&deps)
	}
	s, err := New(cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	return s.watcher.mirror
}

func (s *mirror) verdict(i item) error { return s.replica.put(s.replica.open(i)) }

func TestRegistrationIsSignedInTheDomainItNames(t *testing.T) {
	partner := identitytest.NewCA(t, "partner")
	ca := identitytest.NewCA(t, "d")
	source := ca.Source(operator("b"))
	if err := source.SetBundle("partner", partner.Bundle()); err != nil {
		t.Fatal(err)
	}
	namesake := operator("a")
	namesake.TrustDomain = "partner"
	theirs := certificate(t, partner, namesake)
	as := func(domain federation.TrustDomain) item {
		return signed(t, theirs, k.Member("a"), must(schema.EncodeMember(federation.Member{TrustDomain: domain, InstanceID: "uid"}, nil)))
	}
	s := reader(t, source, nil)
	if err := s.verdict(as("d")); !errors.Is(err, signature.ErrWrongAuthor) {
		t.Errorf("a partner registers a cluster of our domain: %v", err)
	}
	if err := s.verdict(as("partner")); err != nil {
		t.Errorf("a cluster of the partner's registers: %v", err)
	}
	s = reader(t, source, func(d *Deps) {
		d.Domain = func(federation.ClusterName) (federation.TrustDomain, bool) { return "d", true }
	})
	if err := s.verdict(as("partner")); !errors.Is(err, signature.ErrWrongAuthor) {
		t.Errorf("the settings know the domain: %v", err)
	}
	// Before a cluster is registered its domain is not known; then it is.
	s = reader(t, source, nil)
	early := exportBy(t, theirs)
	if err := s.verdict(early); err != nil {
		t.Fatal(err)
	}
	if err := s.verdict(signed(t, certificate(t, ca, operator("a")), k.Member("a"), must(schema.EncodeMember(federation.Member{TrustDomain: "d", InstanceID: "uid"}, nil)))); err != nil {
		t.Fatal(err)
	}
	if n := len(s.replica.state(1).Exports); n != 0 {
		t.Errorf("%d exports of a namesake outlive the registration", n)
	}
	if err := s.verdict(early); !errors.Is(err, signature.ErrWrongAuthor) {
		t.Errorf("a namesake exports after the registration: %v", err)
	}
}

func TestExpiredAuthorIsBelievedWhileItsAuthorityIsTrusted(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	source := ca.Source(operator("b"))
	ca.Now, ca.LeafLifetime = time.Now().Add(-30*time.Minute), time.Minute
	old := exportBy(t, certificate(t, ca, operator("a")))
	ca.Now, ca.LeafLifetime = time.Now().Add(-48*time.Hour), time.Hour // before its issuer was
	never := exportBy(t, certificate(t, ca, operator("a")))
	s := reader(t, source, nil)
	if err := s.verdict(never); !errors.Is(err, signature.ErrUntrusted) {
		t.Errorf("a certificate that ended before its issuer began: %v", err)
	}
	s.takeAll(map[string]bool{old.key: true}, []item{old})
	if n := len(s.replica.state(1).Exports); n != 1 {
		t.Fatal("a value whose author's certificate has run out is refused")
	}
	if err := source.SetBundle("d", identitytest.NewCA(t, "d").Bundle()); err != nil {
		t.Fatal(err)
	}
	s.lookAgain()
	s.takeAll(map[string]bool{old.key: true}, []item{old})
	if n := len(s.replica.state(1).Exports); n != 0 {
		t.Error("a value outlives its removed authority")
	}
}

func TestAValueIsVerifiedOnce(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	source := ca.Source(operator("b"))
	asked := 0
	s := reader(t, source, func(d *Deps) {
		d.VerifyChain = func(c []*x509.Certificate) (identity.ID, error) { asked++; return source.VerifyRested(c) }
	})
	cert := certificate(t, ca, operator("a"))
	listed, items := map[string]bool{}, []item{}
	for n := range 20 {
		x := signed(t, cert, k.Export("a", federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("x", n)}), must(schema.EncodeExport(federation.Export{Order: 1}, nil)))
		listed[x.key], items = true, append(items, x)
	}
	s.take(s.replica.open(items[0]))
	s.takeAll(listed, items)
	if asked != 1 {
		t.Errorf("one chain was verified %d times", asked)
	}
	bad := items[0]
	bad.value = bytes.Replace(bad.value, []byte(`"headless":false`), []byte(`"headless":true`), 1)
	if err := s.verdict(bad); !errors.Is(err, signature.ErrMismatch) {
		t.Errorf("another value of a key that was verified before: %v", err)
	}
}

func TestStoreThatCannotVerifyIsNotMadeByAccident(t *testing.T) {
	cfg := DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Endpoints = "prod", "b", []string{"http://127.0.0.1:1"}
	if _, err := New(cfg, Deps{}); err == nil {
		t.Error("a store without VerifyChain")
	}
}

// A full read of 10,000 values of 50 clusters, none of them seen before.
func BenchmarkFullRead(b *testing.B) {
	ca := identitytest.NewCA(b, "d")
	source := ca.Source(operator("b"))
	listed, items := map[string]bool{}, []item{}
	for c := range 50 {
		name := federation.ClusterName(fmt.Sprint("c", c))
		cert := certificate(b, ca, operator(name))
		for n := range 200 {
			x := signed(b, cert, k.Export(name, federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("x", n)}), must(schema.EncodeExport(federation.Export{Order: 1}, nil)))
			listed[x.key], items = true, append(items, x)
		}
	}
	for b.Loop() {
		s := reader(b, source, nil)
		s.takeAll(maps.Clone(listed), items)
		if len(s.replica.exports.values) != len(items) {
			b.Fatal("not all were believed")
		}
	}
}
