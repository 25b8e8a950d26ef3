package builtinstore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// authors makes the view show a charter. All clusters of a rig share the view.
func (r *rig) authors(names ...federation.ClusterName) {
	r.view.Self, r.view.Authors, r.view.Charter.Sequence, r.view.Store.Connected = "any", names, r.view.Charter.Sequence+1, true
}

// present registers clusters that reach the store. The founder stays registered, and does so only if it is named.
func (r *rig) present(names ...federation.ClusterName) {
	r.register(r.member.ListenClient)
	for _, name := range names {
		if name != "us-east" {
			r.view.Members = append(r.view.Members, engineMember(name))
		}
	}
	for i := range r.view.Members {
		r.view.Members[i].Present = slices.Contains(names, r.view.Members[i].Name)
	}
}

// opens reports whether a key pair gets an answer that needs a user, from the clients' port.
func (r *rig) opens(p keyPair) bool {
	a := must(admin.Connect(r.t.Context(), admin.Config{Endpoints: []string{r.member.ListenClient}, TLS: must(p.tls(federation.StoreServerName("prod")))}))
	defer a.Close()
	_, err := a.Credentials(r.t.Context(), "prod", "us-east")
	return err == nil
}

// isPeer reports whether a key pair gets an answer from the peers' port.
func (r *rig) isPeer(p keyPair) bool {
	transport := &http.Transport{TLSClientConfig: must(p.tls(federation.StoreServerName("prod")))}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Get("https://" + r.member.ListenPeer + "/members")
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// revocationLag is how long a member may accept a key after its revocation: server.keyringEvery.
const revocationLag = 500 * time.Millisecond

// awaitRevoked waits until a key is refused. An attempt that begins more than revocationLag after the revocation must be.
func awaitRevoked(t *testing.T, what string, revoked time.Time, accepted func() bool) {
	t.Helper()
	controllertest.Await(t, what+" to be refused", func() bool {
		began := time.Since(revoked)
		still := accepted()
		if still && began > revocationLag {
			t.Fatalf("%s opens the store %s after its revocation", what, began)
		}
		return !still
	})
}

// mint issues a certificate with a cluster's CA, as whoever has taken that cluster can.
func mint(ca keyPair, name string) keyPair {
	pair := must(must(pki.Load(ca.cert, ca.key)).Issue(pki.Subject{CommonName: name}))
	return keyPair{ca.ca, append(pair.CertPEM, ca.cert...), pair.KeyPEM}
}

func (c *cluster) pair(t *testing.T, secret string) keyPair {
	return must(c.keyPair(t.Context(), secret))
}

// secondAuthor joins a cluster that the view has as an author, and lets it fetch its CA.
func (r *rig) secondAuthor(name federation.ClusterName) *cluster {
	r.t.Helper()
	c := r.join(name)
	if status := c.reconcile(r.t); !status.Admin {
		r.t.Fatalf("%s has no CA: %+v", name, status)
	}
	controllertest.Await(r.t, "its root user", func() bool { return r.opens(c.pair(r.t, SecretRoot)) })
	return c
}

func TestAnotherAuthorAdministersTheStoreAndRevokesTheFounder(t *testing.T) {
	r := newRig(t)
	r.authors("us-east", "us-west")
	r.present("us-east", "us-west")
	r.founder.reconcile(t)
	west, away := r.secondAuthor("us-west"), r.join("away")
	founderCA := r.founder.pair(t, SecretCA)
	if bytes.Equal(west.pair(t, SecretCA).key, founderCA.key) || away.reconcile(t).Admin {
		t.Fatal("the founder's key has travelled, or a member that is no author has a CA")
	}

	t.Log("While the founder is present the other renews nothing, but enrols.")
	before := away.clientSecret(t).ResourceVersion
	west.now = func() time.Time { return time.Now().Add(renewAfter) }
	west.reconcile(t)
	if away.reconcile(t); away.clientSecret(t).ResourceVersion != before {
		t.Error("two authors are on duty")
	}
	west.now = time.Now
	founder := r.founder
	r.founder = west
	late := r.join("late")
	founder.reconcile(t)
	if got := must(Enrolled(t.Context(), kube, founder.namespace)); !r.mayRead(late) || !slices.Contains(got, "late") {
		t.Errorf("the newcomer may read: %t; the founder's copy has %v", r.mayRead(late), got)
	}

	t.Log("The founder is gone. Its member stands here for those that are left.")
	r.present("us-west")
	root := r.as(west, SecretRoot)
	for key, until := range must(root.Credentials(t.Context(), "prod", "us-east")).Keys() {
		if err := errors.Join(root.SetRevoked(t.Context(), "prod", key, until), root.PutCredentials(t.Context(), "prod", "us-east", admin.Credentials{})); err != nil {
			t.Fatal(err)
		}
	}
	controllertest.Await(t, "the founder's root user to be refused", func() bool { return !r.opens(founder.pair(t, SecretRoot)) })
	if r.opens(mint(founderCA, admin.RootUser)) || r.opens(mint(founderCA, "away")) || r.isPeer(mint(founderCA, admin.ServerUser)) {
		t.Error("the founder's CA still opens the store")
	}
	if !r.mayRead(away) || !r.isPeer(mint(west.pair(t, SecretCA), admin.ServerUser)) {
		t.Error("a cluster that the founder has enrolled, or a member that a present author has certified, is refused")
	}
	west.reconcile(t)
	away.reconcile(t)
	if issuer := must(pki.ParseCertificate(away.pair(t, SecretClient).cert)).Issuer.CommonName; !strings.HasSuffix(issuer, "us-west") || !r.mayRead(away) {
		t.Errorf("the certificate is by %q; may read: %t", issuer, r.mayRead(away))
	}
}

func TestTheKeysOfAFormerClusterOrAuthorOpenNothing(t *testing.T) {
	r := newRig(t)
	r.authors("us-east", "dismissed", "replaced")
	r.present("us-east")
	dismissed, replaced := r.secondAuthor("dismissed"), r.secondAuthor("replaced")
	old := map[string]keyPair{
		"the dismissed author's root":        dismissed.pair(t, SecretRoot),
		"a user that its CA makes":           mint(dismissed.pair(t, SecretCA), "replaced"),
		"the replaced cluster's certificate": replaced.pair(t, SecretClient),
		"a root that its CA makes":           mint(replaced.pair(t, SecretCA), admin.RootUser),
	}
	peer := mint(replaced.pair(t, SecretCA), admin.ServerUser)
	for what, p := range old {
		if !r.opens(p) || !r.isPeer(peer) {
			t.Fatalf("%s is refused from the start", what)
		}
	}
	r.authors("us-east", "replaced")
	r.founder.reconcile(t)
	if err := r.founder.Remove(t.Context(), "replaced"); err != nil {
		t.Fatal(err)
	}
	removed := time.Now()
	successor := r.secondAuthor("replaced")
	for what, p := range old {
		awaitRevoked(t, what, removed, func() bool { return r.opens(p) })
	}
	awaitRevoked(t, "a peer that the old CA makes", removed, func() bool { return r.isPeer(peer) })
	controllertest.Await(t, "the successor and the dismissed author to read", func() bool { return r.mayRead(successor) && r.mayRead(dismissed) })
	if status := dismissed.reconcile(t); status.Admin || controllertest.Exists(t, kube, &corev1.Secret{ObjectMeta: dismissed.meta(SecretRoot, nil)}) {
		t.Error("the dismissed author keeps its root user")
	}
	oldKey := old["the replaced cluster's certificate"].key
	if _, err := r.founder.Enrol(t.Context(), "other", must(pki.NewRequest(oldKey, "other"))); !errors.Is(err, ErrInvalidRequest) {
		t.Errorf("enrolling a revoked key: %v", err)
	}

	t.Log("An empty store gets the revocations back.")
	r.stop()
	r.startEmpty()
	r.founder.reconcile(t)
	controllertest.Await(t, "the old certificate to be refused", func() bool { return r.mayRead(successor) && !r.opens(old["the replaced cluster's certificate"]) })
}

func TestAMemberThatFillsTheStoreCannotBlockItsRemoval(t *testing.T) {
	r := newRig(t)
	r.stop()
	r.member.QuotaBytes = 4 << 20
	r.startEmpty()
	rogue := r.join("rogue")
	cfg := policystore.DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Endpoints, cfg.Unsealed = "prod", "rogue", []string{r.member.ListenClient}, true
	cfg.TLS = must(rogue.pair(t, SecretClient).tls(federation.StoreServerName("prod")))
	writer := must(policystore.New(cfg, policystore.Deps{}))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = writer.Run(ctx) })
	defer running.Wait()
	defer cancel()
	controllertest.Await(t, "the store", func() bool { return writer.Status().Synced })
	for i := 0; ; i++ {
		_, err := writer.PutExport(ctx, federation.Export{
			Cluster: "rogue", Service: federation.ServiceName{Namespace: "junk", Name: fmt.Sprint("s", i)}, Labels: map[string]string{"junk": strings.Repeat("x", 50<<10)},
		})
		if errors.Is(err, policystore.ErrNoSpace) {
			break
		} else if err != nil || i > 1000 {
			t.Fatalf("after %d exports: %v", i, err)
		}
	}
	if err := r.founder.MakeRoom(t.Context(), explain.Removal{Cluster: "rogue"}); err != nil {
		t.Fatal(err)
	}
	if err := r.as(r.founder, SecretRoot).PutCredentials(t.Context(), "prod", "other", admin.Credentials{}); err != nil || r.mayRead(rogue) {
		t.Errorf("writing afterwards: %v; the member may read: %t", err, r.mayRead(rogue))
	}
}

func TestARemovalThatWouldCostTheQuorumIsRefused(t *testing.T) {
	for _, c := range []struct{ voters, away, removes, says string }{
		{"a b c", "", "c", ""}, {"a b c", "c", "c", ""}, {"a b", "", "b", ""}, {"a b c", "b", "d", ""},
		{"a b c", "b", "c", "because b cannot be reached"}, {"c", "", "c", "the only member"},
	} {
		var s Status
		for name := range strings.FieldsSeq(c.voters) {
			s.Members = append(s.Members, Member{Cluster: federation.ClusterName(name)})
		}
		got := s.RemovalObstacle(explain.Removal{Cluster: c.removes, Current: true, Members: []explain.RemovalProgress{{Name: c.away, State: explain.RemovalAway}}})
		if !strings.Contains(got, c.says) || c.says == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAnAuthorsOldKeyEndsAfterARotation(t *testing.T) {
	r := newRig(t)
	r.authors("us-east", "us-west")
	r.present("us-east", "us-west")
	west := r.secondAuthor("us-west")
	old, peer := west.pair(t, SecretClient), mint(west.pair(t, SecretCA), admin.ServerUser)
	key := must(pki.NewKey())
	if err := west.writeKeyPair(t.Context(), SecretNextKey, nil, keyPair{key: key}); err != nil {
		t.Fatal(err)
	}
	registered := &r.view.Members[slices.IndexFunc(r.view.Members, func(m reconcile.MemberView) bool { return m.Name == "us-west" })]
	registered.Trust = string(must(json.Marshal(rotation.Statement{StoreRequest: string(must(pki.NewRequest(key, "us-west")))})))
	r.founder.reconcile(t)
	r.founder.now = func() time.Time { return time.Now().Add(oldKeyGrace) }
	r.founder.reconcile(t)
	reconciled := time.Now()
	controllertest.Await(t, "the member to read its keyring again", func() bool {
		began := time.Since(reconciled)
		if !r.opens(old) {
			t.Fatal("the old key is refused before the cluster has fetched the new certificate")
		}
		return began > revocationLag
	})
	west.reconcile(t)
	registered.Trust = ""
	r.founder.reconcile(t)
	controllertest.Await(t, "the old key to be refused", func() bool { return !r.opens(old) && !r.isPeer(peer) })
	if !r.mayRead(west) || !r.opens(west.pair(t, SecretRoot)) {
		t.Error("the new key is refused")
	}
}

func TestAFounderThatReturnsWaitsForTheCharter(t *testing.T) {
	r := newRig(t)
	r.authors("us-east", "us-west", "new")
	r.present("us-east")
	added := r.secondAuthor("new")
	r.founder.reconcile(t)
	r.view.Authors, r.view.Store.Connected = r.view.Authors[:2], false // as it has saved them
	r.founder.reconcile(t)
	if !added.reconcile(t).Admin {
		t.Error("an author that was added meanwhile has lost its CA")
	}
}
