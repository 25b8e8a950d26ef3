package federation

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/membership"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func referenceTo(ca *identitytest.CA, address string) *api.FederationReference {
	return &api.FederationReference{Authors: []api.ReferencedAuthor{{Cluster: "us-east", Addresses: []string{address}, Roots: string(ca.Bundle())}}}
}

// founderRig is an empty us-east with a trust domain of its own.
func founderRig(t *testing.T, change func(*api.MeshFederationSpec)) (*rig, *identitytest.CA) {
	r := newRig(t)
	ca := r.newRoot()
	r.create("prod", func(s *api.MeshFederationSpec) {
		s.TrustDomain, s.Cluster.Jurisdiction = string(ca.Domain()), "US"
		change(s)
	})
	return r, ca
}

func founderID() identity.ID {
	return identity.ID{TrustDomain: mesh.ClusterTrustDomain("prod", "us-east"), Federation: "prod", Cluster: "us-east", Role: identity.RoleOperator}
}

func (r *rig) newRoot() *identitytest.CA {
	ca := identitytest.NewCA(r.t, founderID().TrustDomain)
	cert, key := ca.Issue(founderID())
	r.secret(api.CertificateOperator, ca.Bundle(), cert, key)
	return ca
}

func (r *rig) wantStore(want bool) {
	r.t.Helper()
	if r.reconcile("prod"); want != (r.fake.settings.StoreCert != nil) {
		r.t.Fatalf("want the store in use: %t, got %+v", want, r.get("prod").Status.Conditions)
	}
}

func TestOnlyReleasedValuesOrAPersonFound(t *testing.T) {
	elsewhere := referenceTo(identitytest.NewCA(t, founderID().TrustDomain), "127.0.0.1:1")
	for _, members := range [][]api.DeclaredMember{nil, {{Name: "us-east", Region: "us-east", Author: true}}} {
		for _, reference := range []*api.FederationReference{nil, elsewhere} {
			t.Run(fmt.Sprintf("members %t, reference %t", members != nil, reference != nil), func(t *testing.T) {
				r, _ := founderRig(t, func(s *api.MeshFederationSpec) { s.Members, s.Reference = members, reference })
				for _, value := range []string{"", "true", string(r.get("prod").UID)} {
					f := r.get("prod")
					metav1.SetMetaDataAnnotation(&f.ObjectMeta, api.AnnotationFound, value)
					if err := kube.Update(t.Context(), f); err != nil {
						t.Fatal(err)
					}
					r.wantStore(reference == nil && (members == nil || value == string(f.UID)))
				}
			})
		}
	}
}

func TestAFounderKnowsItsReferenceAfterARotationAndAReinstall(t *testing.T) {
	r, first := founderRig(t, func(*api.MeshFederationSpec) {})
	r.wantStore(true)
	r.newRoot()
	spec := r.get("prod").Spec
	removeAll(t)
	r.create("prod", func(s *api.MeshFederationSpec) { *s = spec; s.Reference = referenceTo(first, "127.0.0.1:1") })
	r.wantStore(true)

	t.Log("Another's reference stops it only while it has had no member.")
	wrong := referenceTo(identitytest.NewCA(t, first.Domain()), "127.0.0.1:1")
	r.update("prod", func(s *api.MeshFederationSpec) { s.Reference = wrong })
	r.wantStore(false)
	r.want("prod", api.ConditionJoined, metav1.ConditionFalse, api.ReasonAlreadyFounded, "--replace")
	r.update("prod", func(s *api.MeshFederationSpec) { s.Reference = nil })
	r.wantStore(false)
	r.update("prod", func(s *api.MeshFederationSpec) { s.Reference = referenceTo(first, "127.0.0.1:1") })
	self := mesh.Member{Name: "us-east", TrustDomain: first.Domain(), Gateways: []mesh.GatewayAddress{{Address: "127.0.0.1:1"}}}
	r.fake.view.Self, r.fake.view.Authors = self.Name, []mesh.ClusterName{self.Name}
	r.fake.view.Members = []reconcile.MemberView{{Member: mesh.Member{Name: "eu-west"}}, {Member: self, Self: true}}
	r.wantStore(true)
	r.update("prod", func(s *api.MeshFederationSpec) { s.Reference = nil })
	r.want("prod", api.ConditionSafeToRebuild, metav1.ConditionFalse, api.ReasonNoReference, "second federation")
	r.update("prod", func(s *api.MeshFederationSpec) { s.Reference = wrong })
	r.wantStore(true)
	r.want("prod", api.ConditionSafeToRebuild, metav1.ConditionFalse, api.ReasonWrongReference)
}

func TestAnOlderManifestMakesNoFounderOfAClusterThatHasWaited(t *testing.T) {
	r, ca := founderRig(t, func(s *api.MeshFederationSpec) {
		s.Members = []api.DeclaredMember{{Name: "us-east", Region: "us-east"}}
	})
	r.wantStore(false)
	r.update("prod", func(s *api.MeshFederationSpec) { s.Members = nil })
	r.wantStore(false)

	t.Log("With the user's etcd and its old root, it is the founder that has come back.")
	r.update("prod", func(s *api.MeshFederationSpec) { s.Reference = referenceTo(ca, "127.0.0.1:1") })
	r.wantStore(true)
}

func TestAFounderAttestsItsOwnLocation(t *testing.T) {
	r, ca := founderRig(t, func(*api.MeshFederationSpec) {})
	for _, authority := range []*api.Authority{nil, {Authors: []api.ClusterName{"us-east"}}} {
		for domain, want := range map[string]bool{string(ca.Domain()): true, trustDomain: false} {
			r.update("prod", func(s *api.MeshFederationSpec) { s.Authority, s.TrustDomain = authority, domain })
			if r.reconcile("prod"); want != (r.fake.settings.Locations["us-east"].Jurisdiction == "US") {
				t.Errorf("in %s with %v: %v", domain, authority, r.fake.settings.Locations)
			}
		}
	}
}

func TestAMemberLocatesAFounderThatHasStatedNoLocation(t *testing.T) {
	r := newJoinRig(t)
	welcome, _ := json.Marshal(join.Welcome{Bundles: map[mesh.TrustDomain]string{r.founder.Domain(): string(r.founder.Bundle())}})
	text := fmt.Appendf(nil, `{"token": %q, "inviter": "us-east", "welcome": %s}`, r.token.ID, welcome)
	controllertest.Create(t, kube, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: api.SecretMembership}, Data: map[string][]byte{"membership.json": text}})
	for _, claimed := range []mesh.Jurisdiction{"US", "EU"} {
		r.fake.view.Members = []reconcile.MemberView{{Member: mesh.Member{Name: "us-east", Region: "us-east", Jurisdiction: claimed}}}
		r.on(kube, r.fake, r.namespace)
		if r.reconcile("prod"); r.fake.settings.Locations["us-east"].Jurisdiction != "US" {
			t.Errorf("after it has claimed %s: %v", claimed, r.fake.settings.Locations)
		}
	}
}

func TestAFounderPassesOnTheVotersThatItHasNotEnrolled(t *testing.T) {
	r, _ := founderRig(t, func(*api.MeshFederationSpec) {})
	for name, data := range map[string]map[string]string{builtinstore.Name: {"ROLE": "Founder", "MEMBERS": "b c"}, builtinstore.ConfigMapEnrolments: {"b.client.crt": "x"}} {
		controllertest.Create(t, kube, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: name}, Data: data})
	}
	if r.reconcile("prod"); !slices.Equal(r.fake.settings.UnknownVoters, []mesh.ClusterName{"c"}) {
		t.Error(r.fake.settings.UnknownVoters)
	}
}

func (r *joinRig) KeyUpdates() rotation.History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.history
}

func TestASecretGoesOnlyWhereTheReferenceLeads(t *testing.T) {
	r := newJoinRig(t)
	earlier := identitytest.NewCA(t, r.founder.Domain())
	r.dropSecret("token")
	controllertest.Create(t, kube, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "token"}, StringData: map[string]string{api.JoinSecretKey: hex.EncodeToString(r.token.Secret)},
	})
	r.refused(api.ReasonNoReference, "status.reference")
	r.update("prod", func(s *api.MeshFederationSpec) { s.Reference = referenceTo(earlier, r.token.Inviter.Addresses[0]) })
	offer := func(signer *identitytest.CA) {
		cert, _ := signer.Source(founderID()).Certificate()
		update, err := rotation.Sign(cert, rotation.Keys{Sequence: 1, Roots: string(r.founder.Bundle())})
		if err != nil {
			t.Fatal(err)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.history, r.at = rotation.History{update}, r.at.Add(membership.RetryDeclared)
	}
	offer(r.founder) // the server vouches for itself
	r.refused(api.ReasonWrongReference, "the secret was not sent")
	if len(r.inviter(false, nil)) > 0 {
		t.Fatal("the secret was sent")
	}
	offer(earlier)
	r.want("prod", api.ConditionJoined, metav1.ConditionUnknown, api.ReasonPending, "us-east has accepted")
}
