package federation

import (
	"bytes"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

func TestASeedsBundleWithoutATrustDomainIsNoRootOfOurs(t *testing.T) {
	r, root := newRig(t), identitytest.NewCA(t, "other").Bundle()
	r.create("mesh", func(s *api.MeshFederationSpec) {
		s.Seeds = []api.Seed{{Cluster: "us-west", Addresses: []api.Address{"192.0.2.1"}, Bundle: string(root)}}
	})
	r.reconcile("mesh")
	r.issue()
	r.fake.view = reconcile.View{
		Configured: true, StoreSynced: true, Store: reconcile.StoreStatus{Connected: true, Reason: "Connected"},
		Members:  []reconcile.MemberView{{Name: "us-east", Self: true}, {Name: "us-west"}},
		Gateways: []reconcile.GatewayView{{Connected: true}}, Gossip: reconcile.GossipStatus{Running: true},
	}
	r.want("mesh", api.ConditionReady, metav1.ConditionFalse, api.ReasonNoPeerAlive, "us-west", "trustDomain")
	r.fake.view.Gossip.Alive = 1 // as when the bundle is a root that a rotation has retired
	r.want("mesh", api.ConditionReady, metav1.ConditionTrue, api.ReasonReady)
	if bundles := r.fake.settings.Bundles; len(bundles) != 1 || bytes.Contains(bundles[trustDomain], root) {
		t.Errorf("in a shared trust domain, the seed's root is among %q", bundles)
	}

	f := r.get("mesh")
	f.Spec.TrustDomain = string(mesh.ClusterTrustDomain(f.Spec.Federation, "us-east"))
	if bundles := settings.FromSpec(f, "").Bundles; len(bundles) != 1 || !bytes.Equal(bundles[mesh.ClusterTrustDomain(f.Spec.Federation, "us-west")], root) {
		t.Errorf("with a trust domain for each cluster, the bundles are %q, want only the seed's own", bundles)
	}
}

func TestAnIssuerWithAnotherClustersCAIsNamed(t *testing.T) {
	r := newRig(t)
	r.create("mesh", nil)
	r.reconcile("mesh")
	r.issue()
	root, err := pki.NewAuthority("root")
	if err != nil {
		t.Fatal(err)
	}
	ca, err := root.Intermediate("us-west intermediate", identity.BoundUnit("us-west"))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(pki.Subject{URIs: []string{r.self().String()}})
	if err != nil {
		t.Fatal(err)
	}
	r.secret(api.CertificateOperator, root.CertPEM, slices.Concat(pair.CertPEM, ca.CertPEM), pair.KeyPEM)
	r.want("mesh", api.ConditionIdentityReady, metav1.ConditionFalse, api.ReasonIdentityInvalid, `only for cluster "us-west"`, "own CA")
}
