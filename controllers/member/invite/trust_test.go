package invite_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// trusts reports whether c takes a certificate of ca for the operator of a cluster, in a handshake or
// under a value of the store.
func trusts(c *cluster, ca *identitytest.CA, name federation.ClusterName) bool {
	pair, _ := ca.Source(operator(ca, name)).Certificate()
	chain, _, _ := identity.ParseChain(pair.Certificate)
	_, live := c.identity.Verify(tls.ConnectionState{PeerCertificates: chain})
	_, rested := c.identity.VerifyRested(chain)
	return live == nil || rested == nil
}

// gossips reports whether c's gossip listener completes a handshake with a certificate of ca for a cluster.
func gossips(t *testing.T, c *cluster, ca *identitytest.CA, name federation.ClusterName) bool {
	t.Helper()
	own := ca.Source(operator(ca, name))
	if err := own.SetBundles(map[federation.TrustDomain][]byte{c.ca.Domain(): c.ca.Bundle()}); err != nil {
		t.Fatal(err)
	}
	dialer := tls.Dialer{Config: own.ClientConfig(identity.Exactly(operator(c.ca, c.name)), federation.SeatServerName(fed, c.name), federation.ALPNGossip)}
	conn, err := dialer.DialContext(t.Context(), "tcp", c.address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = conn.Write([]byte("none")) // no valid preamble: a listener that has accepted us hangs up without an alert
	_, err = conn.Read(make([]byte, 1))
	return err.Error() != "remote error: tls: bad certificate"
}

func admissionOf(author, c *cluster, token string) federation.Admission {
	return federation.Admission{
		Author: author.name, Token: token, Cluster: c.name, TrustDomain: c.ca.Domain(), Bundle: string(c.ca.Bundle()), Location: federation.Location{Region: "elsewhere"},
	}
}

func TestAnUneditedMemberLearnsBundleAndLocation(t *testing.T) {
	w := newWorld(t)
	west, _ := w.join("us-west")
	eu, _ := w.join("eu-west")
	controllertest.Await(t, "the gateways' table and gossip", func() bool {
		table := west.table.Load()
		return bytes.Equal(table.Bundles[eu.ca.Domain()], eu.ca.Bundle()) && table.Peers["eu-west"].TrustDomain == eu.ca.Domain() &&
			west.View().Gossip.Alive == 2 && eu.View().Gossip.Alive == 2
	})
	if got := west.View().Locations["eu-west"]; got != (federation.Location{Region: "eu-west", Jurisdiction: "EU"}) {
		t.Errorf("location: %+v", got)
	}
	if m, _ := west.member("eu-west"); m.Level != federation.CurrentLevel {
		t.Errorf("eu-west has registered the level %d", m.Level)
	}

	static, other := federation.Location{Region: "eu-west", Jurisdiction: "CH"}, identitytest.NewCA(t, eu.ca.Domain())
	west.settings.Locations = map[federation.ClusterName]federation.Location{"eu-west": static}
	west.settings.Bundles = maps.Clone(west.settings.Bundles)
	west.settings.Bundles[eu.ca.Domain()] = other.Bundle()
	w.configure(west)
	controllertest.Await(t, "the static entries to win", func() bool {
		return west.View().Locations["eu-west"] == static && bytes.Equal(west.table.Load().Bundles[eu.ca.Domain()], other.Bundle())
	})
	if trusts(west, eu.ca, "eu-west") || !trusts(west, other, "eu-west") {
		t.Error("the static bundle and the admission's were merged")
	}
}

func TestAdmissionsSurviveARestartWithoutTheStore(t *testing.T) {
	w := newWorld(t)
	eu, _ := w.join("eu-west")
	west, _ := w.join("us-west")
	// The first copy is saved after the first full read, which has eu-west.
	controllertest.Await(t, "the saved copy", func() bool {
		head := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: west.namespace, Name: "causeway-known"}}
		return controllertest.Exists(t, kube, head) && head.Data["sha256"] != ""
	})
	west.stop()
	w.store.Stop()
	w.start(west)
	w.sees(west, "us-east")
	if _, has := west.member("eu-west"); !has || west.View().StoreSynced || west.View().Locations["eu-west"].Jurisdiction != "EU" {
		t.Errorf("the first view from the saved copy: %+v", west.View())
	}
	controllertest.Await(t, "gossip and the gateways' table", func() bool {
		return west.View().Gossip.Alive == 2 && bytes.Equal(west.table.Load().Bundles[eu.ca.Domain()], eu.ca.Bundle())
	})
}

func TestAStandbyTrustsWhomItsLeaderTrusts(t *testing.T) {
	w := newWorld(t)
	eu, _ := w.join("eu-west")
	standby := &cluster{name: w.founder.name, ca: w.founder.ca, settings: w.founder.settings, namespace: w.founder.namespace}
	w.standBy(standby)
	inviter := w.newInviter(standby, false)
	controllertest.Await(t, "the standby to trust eu-west", func() bool {
		_, err := inviter.Reconcile(t.Context(), ctrl.Request{})
		return err == nil && trusts(standby, eu.ca, "eu-west")
	})
	if trusts(standby, eu.ca, "ap-south") {
		t.Error("the standby takes eu-west's root for another cluster")
	}
}

// The store has no authentication here, so that the signatures alone must hold.
func TestAClusterSpeaksOnlyForItself(t *testing.T) {
	w := newWorld(t)
	shared := identitytest.NewCA(t, "mesh.example.org")
	w.founder.settings.Bundles = map[federation.TrustDomain][]byte{w.founder.ca.Domain(): w.founder.ca.Bundle(), shared.Domain(): shared.Bundle()}
	w.configure(w.founder)
	west, _ := w.join("us-west")
	eu, _ := w.join("eu-west")
	w.sees(west, "eu-west")
	controllertest.Await(t, "gossip", func() bool { return west.View().Gossip.Alive == 2 })
	if !gossips(t, west, eu.ca, "eu-west") || !trusts(west, shared, "legacy") {
		t.Fatal("us-west refuses what it should take")
	}

	for _, forged := range []struct {
		ca   *identitytest.CA
		name federation.ClusterName
	}{
		{eu.ca, "us-east"}, {eu.ca, "ap-south"}, {w.founder.ca, "sa-east"}, // for another cluster
		{w.founder.ca, "eu-west"}, {shared, "eu-west"}, // another root for an admitted cluster
	} {
		if trusts(west, forged.ca, forged.name) || gossips(t, west, forged.ca, forged.name) {
			t.Errorf("us-west takes a certificate of %s for %s", forged.ca.Domain(), forged.name)
		}
		w.forge(forged.ca, forged.name)
	}
	w.catchesUp(west)
	for _, m := range west.View().Members {
		if m.Region == "forged" {
			t.Errorf("us-west believes the registration %+v", m.Member)
		}
	}
	if got := west.View().Exports[forgedService]; got != nil {
		t.Errorf("us-west believes the exports %+v", got)
	}
	if peers := west.table.Load().Peers; peers["eu-west"].TrustDomain != eu.ca.Domain() || peers["ap-south"].TrustDomain != "" {
		t.Errorf("us-west's gateways accept tunnels from %+v", peers)
	}
}

var forgedService = federation.ServiceName{Namespace: "shop", Name: "forged"}

// client writes to the store in a cluster's name, signed under ca, without an engine's checks.
func (w *world) client(ca *identitytest.CA, name federation.ClusterName) *policystore.Store {
	w.t.Helper()
	pair, err := tls.X509KeyPair(w.store.CA, w.store.KeyPEM)
	w.must(err)
	cfg, own := policystore.DefaultConfig(), ca.Source(operator(ca, name))
	cfg.Federation, cfg.Cluster, cfg.Endpoints = fed, name, []string{w.store.Endpoint()}
	cfg.TLS = &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	cfg.TLS.RootCAs.AppendCertsFromPEM(w.store.CA)
	client, err := policystore.New(cfg, policystore.Deps{Certificate: own.Certificate, VerifyChain: own.VerifyRested})
	w.must(err)
	w.t.Cleanup(runUntil(client.Run))
	controllertest.Await(w.t, "the store", func() bool { return client.Status().Synced })
	return client
}

// forge writes a registration and an export in a cluster's name, signed under ca.
func (w *world) forge(ca *identitytest.CA, name federation.ClusterName) {
	w.t.Helper()
	client := w.client(ca, name)
	w.must(client.Register(w.t.Context(), federation.Member{Name: name, Region: "forged", TrustDomain: ca.Domain(), InstanceID: "forged"}))
	_, err := client.PutExport(w.t.Context(), federation.Export{Cluster: name, Service: forgedService})
	w.must(err)
}

func TestAnAdmissionByANonAuthorCountsForNothing(t *testing.T) {
	w := newWorld(t)
	west, _ := w.join("us-west")
	friend := w.newcomer("ap-south")
	w.must(west.Admit(t.Context(), admissionOf(west, friend, "t1"), 0))
	w.catchesUp(w.founder)
	if _, has := w.founder.View().Admissions["ap-south"]; has || trusts(w.founder, friend.ca, "ap-south") {
		t.Error("the founder believes an admission by us-west")
	}
	w.join("ap-south") // nor does it block the name
}

func TestAnAdmissionNeverReplacesATrustDomainOrABundle(t *testing.T) {
	w := newWorld(t)
	west, _ := w.join("us-west")
	eu, token := w.newcomer("eu-west"), w.invite("eu-west")
	_, err := w.redeem(token, eu)
	w.must(err)
	w.admitted(west, "eu-west", true)

	usurper := w.newcomer("eu-west")
	w.must(w.founder.Admit(t.Context(), admissionOf(w.founder, usurper, "second"), 0))
	w.must(w.founder.Admit(t.Context(), admissionOf(w.founder, usurper, token.ID), 0)) // over the first
	thief := w.cluster("ap-south", west.ca.Domain())
	w.must(w.founder.Admit(t.Context(), admissionOf(w.founder, thief, "t2"), 0))
	if err := w.founder.Admit(t.Context(), admissionOf(w.founder, w.newcomer("us-west"), "t3"), 0); !errors.Is(err, policystore.ErrNameTaken) {
		t.Errorf("admitting a member's name: %v", err)
	}
	w.catchesUp(west)
	if !trusts(west, eu.ca, "eu-west") || trusts(west, usurper.ca, "eu-west") || trusts(west, thief.ca, "ap-south") || trusts(west, thief.ca, "us-west") {
		t.Errorf("us-west follows the admissions of %v, and for eu-west token %s", slices.Collect(maps.Keys(west.View().Admissions)), west.View().Admissions["eu-west"].Token)
	}
}
