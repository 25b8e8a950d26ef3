package rotation_test

import (
	"crypto/tls"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

const domain = "a.demo.causeway.internal"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func root() *pki.Authority { return must(pki.NewAuthority("root")) }

func key(pem []byte) identity.KeyID { return identity.KeyOf(rotation.Certificates(pem)[0]) }

func leaf(ca *pki.Authority, cluster federation.ClusterName, role identity.Role) *tls.Certificate {
	id := identity.ID{TrustDomain: domain, Federation: "demo", Cluster: cluster, Role: role}
	pair := must(ca.Issue(pki.Subject{URIs: []string{id.String()}}))
	if !rotation.SelfSigned(rotation.Certificates(ca.CertPEM)[0]) {
		pair.CertPEM = slices.Concat(pair.CertPEM, ca.CertPEM)
	}
	return new(must(tls.X509KeyPair(pair.CertPEM, pair.KeyPEM)))
}

func update(by *tls.Certificate, sequence uint64, roots ...*pki.Authority) rotation.Update {
	k := rotation.Keys{Sequence: sequence}
	for _, r := range roots {
		k.Roots += string(r.CertPEM)
	}
	u := must(rotation.Sign(by, k))
	u.Bridge = len(roots) > 1
	return u
}

func follow(f rotation.Followed, base *pki.Authority, h ...rotation.Update) rotation.Followed {
	f.Domain = domain
	return f.Follow("demo", "a", base.CertPEM, h)
}

func TestAMemberThatWasAwayFollowsTheHistory(t *testing.T) {
	a, b, c := root(), root(), root()
	op := func(ca *pki.Authority) *tls.Certificate { return leaf(ca, "a", identity.RoleOperator) }
	h := rotation.History{}.With(update(op(a), 1, a, b)).With(update(op(b), 2, b)).With(update(op(b), 3, b, c)).With(update(op(c), 4, c))
	if len(h) != 3 {
		t.Errorf("the history has %d updates, want two bridges and the latest", len(h))
	}
	s, _ := rotation.ParseStatement(rotation.Statement{History: h}.Encode())
	for i, base := range []*pki.Authority{a, b, c} {
		if got := follow(rotation.Followed{Origin: rotation.Invited}, base, s.History...); got.Sequence != 4 || got.Roots != string(c.CertPEM) {
			t.Errorf("from root %d: at update %d, want 4 and only the last root", i, got.Sequence)
		}
	}
	if got := follow(rotation.Followed{Origin: rotation.Static}, a, h...); got.Sequence != 1 || got.Roots != "" {
		t.Errorf("static roots: at update %d with roots %q, want 1 and none", got.Sequence, got.Roots)
	}
}

func TestForgedAndReplayedUpdatesChangeNothing(t *testing.T) {
	old, now, other := root(), root(), root()
	retired := leaf(now, "a", identity.RoleOperator)
	held := rotation.Followed{Origin: rotation.Invited, Keys: rotation.Keys{Sequence: 5, Roots: string(now.CertPEM), RetiredLeaves: []identity.KeyID{identity.KeyOf(retired.Leaf)}}}
	good := leaf(now, "a", identity.RoleOperator)
	edited := update(good, 6, now)
	edited.Roots = string(other.CertPEM)
	for name, u := range map[string]rotation.Update{
		"a retired root":  update(leaf(old, "a", identity.RoleOperator), 6, other),
		"a retired leaf":  update(retired, 6, other),
		"its own root":    update(leaf(other, "a", identity.RoleOperator), 6, other),
		"a gateway":       update(leaf(now, "a", identity.RoleGateway), 6, other),
		"another cluster": update(leaf(now, "b", identity.RoleOperator), 6, other),
		"a replay":        update(good, 4, other),
		"an edit":         edited,
		"no chain":        {Keys: edited.Keys},
	} {
		if got := follow(held, old, u); got.Sequence != 5 {
			t.Errorf("an update by %s was followed", name)
		}
	}
	if got := follow(held, old, update(good, 6, other)); got.Sequence != 6 {
		t.Error("a good update was not followed")
	}
}

func TestARetiredKeyIsRefusedOnlyForItsCluster(t *testing.T) {
	ca := root()
	intermediate := must(ca.Intermediate("intermediate"))
	cert := leaf(intermediate, "a", identity.RoleGateway)
	chain, neighbour := rotation.ParseDER(cert.Certificate), rotation.ParseDER(leaf(intermediate, "b", identity.RoleGateway).Certificate)
	for name, id := range map[string]identity.KeyID{"leaf": identity.KeyOf(cert.Leaf), "intermediate": key(intermediate.CertPEM), "root": key(ca.CertPEM)} {
		source := identity.NewSource()
		for _, k := range []rotation.Keys{{}, {Retiring: []identity.KeyID{id}}, {RetiredCAs: []identity.KeyID{id}}} {
			k.Roots = string(ca.CertPEM)
			if err := source.SetBundle(domain, k.Bundle("a")); err != nil {
				t.Fatal(err)
			}
			_, live := source.Verify(tls.ConnectionState{PeerCertificates: chain})
			_, stored := source.VerifyRested(chain)
			if want := k.RetiredCAs != nil; errors.Is(live, identity.ErrUntrusted) != want || errors.Is(stored, identity.ErrUntrusted) != want {
				t.Errorf("%s, retired %t: handshake %v, stored value %v", name, want, live, stored)
			}
			if got := source.Retiring(chain); got != (k.Retiring != nil) {
				t.Errorf("%s: Retiring is %t", name, got)
			}
			if _, err := source.VerifyRested(neighbour); err != nil || source.Retiring(neighbour) {
				t.Errorf("%s: another cluster is affected: %v", name, err)
			}
		}
	}
}

func TestANewRootWaitsForEveryLiveMember(t *testing.T) {
	receipt := func(r rotation.Receipt) rotation.Statement {
		return rotation.Statement{Receipts: map[federation.ClusterName]rotation.Receipt{"a": r}}
	}
	for name, c := range map[string]struct {
		peer    rotation.Peer
		says    string
		refusal bool
	}{
		"confirmed":       {peer: rotation.Peer{Live: true, Statement: receipt(rotation.Receipt{Roots: []identity.KeyID{"new"}, Static: true})}},
		"away":            {peer: rotation.Peer{}},
		"silent":          {rotation.Peer{Live: true}, "has not confirmed", false},
		"away and shared": {rotation.Peer{Domain: domain}, "shares the trust domain", false},
		"static":          {rotation.Peer{Live: true, Statement: receipt(rotation.Receipt{Static: true})}, "spec.trustBundles", true},
	} {
		got := rotation.Audience{Self: "a", Domain: domain, Peers: []rotation.Peer{c.peer}}.HasRoot("new")
		if (len(got) > 0) != (c.says != "") || len(got) > 0 && (!strings.Contains(got[0].Message, c.says) || got[0].Refusal != c.refusal) {
			t.Errorf("%s: got %v, want %q and refusal %t", name, got, c.says, c.refusal)
		}
	}
}

func TestBundlesThatDoNotParseAreRefused(t *testing.T) {
	ca := root()
	for name, text := range map[string][]byte{
		"empty":     nil,
		"text":      []byte("root"),
		"cut short": slices.Concat(ca.CertPEM, ca.CertPEM[:100]),
		"a leaf":    must(ca.Issue(pki.Subject{CommonName: "leaf"})).CertPEM,
		"too large": slices.Repeat(ca.CertPEM, 50),
	} {
		if _, err := rotation.ParseRoots(text); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestCertificatesWarnFromFourFifthsOfTheirLife(t *testing.T) {
	ca := must(pki.NewAuthorityFor("root", 100*time.Hour))
	all := rotation.Inventory(explain.Certificates{
		Identity: leaf(must(ca.Intermediate("intermediate")), "a", identity.RoleOperator).Certificate,
		Roots:    map[string][][]byte{domain: explain.CertificatesIn(ca.CertPEM)}, StoreRoots: explain.CertificatesIn(ca.CertPEM),
	})
	for hours, want := range map[time.Duration][]rotation.Kind{
		79:  nil,
		81:  {rotation.Intermediate, rotation.Root, rotation.StoreCA},
		101: {rotation.Leaf, rotation.Intermediate, rotation.Root, rotation.StoreCA},
	} {
		var got []rotation.Kind
		for _, c := range all {
			if c.Expiring(time.Now().Add(hours * time.Hour)) {
				got = append(got, c.Role)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %d of 100 hours: %v warn, want %v", int(hours), got, want)
		}
	}
}
