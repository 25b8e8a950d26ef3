package selfheal_test

import (
	"context"
	"errors"
	"os"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/setup/selfheal"
)

var kube client.Client

func TestMain(m *testing.M) { os.Exit(controllertest.Run(m, &kube)) }

// federate creates a MeshFederation that is in force. end removes it.
func federate(t *testing.T) (f *api.MeshFederation, end func()) {
	t.Helper()
	f = &api.MeshFederation{Name: "mesh", Finalizers: []string{api.Finalizer}, Spec: api.MeshFederationSpec{
		Federation: "prod", Cluster: api.ClusterIdentity{Name: "us-east", Region: "us-east"}, TrustDomain: "mesh.example.org", IssuerRef: api.IssuerReference{Name: "ca"},
		PolicyStore: api.PolicyStore{Endpoints: []api.StoreEndpoint{"https://store.example.org:2379"}, TLSSecretRef: api.SecretReference{Name: "store"}},
	}}
	controllertest.Create(t, kube, f)
	end = func() {
		ctx := context.WithoutCancel(t.Context())
		if kube.Get(ctx, client.ObjectKeyFromObject(f), f) == nil {
			must(t, errors.Join(finalizer.Remove(ctx, kube, f), client.IgnoreNotFound(kube.Delete(ctx, f))))
		}
	}
	t.Cleanup(end)
	return f, end
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func managed() map[string]string { return map[string]string{api.LabelManagedBy: api.ManagedBy} }

// watched is a ConfigMap that a Healer has read.
func watched(t *testing.T, elected <-chan struct{}) (*selfheal.Healer, *corev1.ConfigMap) {
	t.Helper()
	m := &corev1.ConfigMap{Namespace: controllertest.Namespace(t, kube, "system"), Name: "state", Labels: managed(), Data: map[string]string{"state.json": "1"}}
	controllertest.Create(t, kube, m)
	h := selfheal.New(selfheal.Deps{Client: kube, Reader: kube, Elected: elected, Namespace: m.Namespace, ConfigMaps: []string{m.Name}, Secrets: []string{"keys"}})
	must(t, h.Get(t.Context(), client.ObjectKeyFromObject(m), m))
	return h, m
}

func read(t *testing.T, from client.Reader, m *corev1.ConfigMap) string {
	t.Helper()
	var got corev1.ConfigMap
	if err := from.Get(t.Context(), client.ObjectKeyFromObject(m), &got); apierrors.IsNotFound(err) {
		return "missing"
	}
	return got.Data["state.json"]
}

func TestTheLeaderRestoresTheLastGoodVersion(t *testing.T) {
	federate(t)
	elected := make(chan struct{})
	h, m := watched(t, elected)
	m.Data["state.json"] = "2"
	must(t, h.Client().Update(t.Context(), m))
	m.Data["state.json"] = "{"
	must(t, kube.Update(t.Context(), m))
	if got := read(t, h, m); got != "{" {
		t.Errorf("a damaged version is read as %q", got)
	}
	must(t, kube.Delete(t.Context(), m))
	if seen, stored := read(t, h, m), read(t, kube, m); seen != "2" || stored != "missing" {
		t.Errorf("a standby reads %q, and the API server has %q", seen, stored)
	}
	close(elected)
	if seen, stored := read(t, h, m), read(t, kube, m); seen != "2" || stored != "2" {
		t.Errorf("the leader reads %q, and the API server has %q", seen, stored)
	}
}

func TestNothingIsRestoredAfterALeave(t *testing.T) {
	f, end := federate(t)
	elected := make(chan struct{})
	close(elected)
	h, m := watched(t, elected)
	must(t, errors.Join(kube.Delete(t.Context(), f), kube.Delete(t.Context(), m)))
	for _, step := range []func(){func() {}, end, func() { federate(t) }} {
		if step(); read(t, h, m) != "missing" {
			t.Fatal("the object is back")
		}
	}
}

func TestOnlyTheOperatorsOwnSecretIsRestored(t *testing.T) {
	federate(t)
	h, m := watched(t, nil)
	for owner, s := range map[string]*corev1.Secret{
		"the operator": {Labels: managed()},
		"cert-manager": {Labels: managed(), Annotations: map[string]string{"cert-manager.io/certificate-name": "keys"}},
		"the user":     {},
	} {
		s.Namespace, s.Name = m.Namespace, "keys"
		must(t, errors.Join(h.Client().Create(t.Context(), s), kube.Delete(t.Context(), s)))
		if err := h.Get(t.Context(), client.ObjectKeyFromObject(s), s); (err == nil) != (owner == "the operator") {
			t.Errorf("that of %s: %v", owner, err)
		}
	}
}
