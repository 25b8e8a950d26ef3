package effectivepolicy

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// Whoever edits a projection is sent to the object behind it. The API server is the test's own:
// the policy would keep the other tests from creating any.
func TestEditOfAProjectionIsRefusedWithAWordOnWhereToGo(t *testing.T) {
	server, err := controllertest.Start(controllertest.Causeway)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	controllertest.Apply(t, server.Client, "../../../config/rbac/readonly.yaml")
	edit := func(scope, name string) error {
		return server.Client.Create(t.Context(), &api.EffectivePolicy{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", GenerateName: "p-"},
			Spec:       api.EffectivePolicySpec{Origin: "us-east", PolicyName: name, Scope: scope, Targets: []string{}, Regions: []string{}},
		})
	}
	controllertest.Await(t, "the API server to know the policy", func() bool { err = edit("Name", "order"); return err != nil })
	if want := `the RoutingPolicy "order" in the cluster "us-east"`; !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
	restored := &api.EffectivePolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "restored", Labels: map[string]string{api.LabelManagedBy: api.ManagedBy}},
		Spec:       api.EffectivePolicySpec{Origin: "us-east", PolicyName: "order", Scope: "Name", Targets: []string{}, Regions: []string{}},
	}
	controllertest.Create(t, server.Client, restored) // as a restore of the namespace does
	if restored.Labels["tried"] = "yes"; !apierrors.IsForbidden(server.Client.Update(t.Context(), restored)) {
		t.Error("any label can be added")
	}
	if restored.Labels["velero.io/restore-name"] = "one"; server.Client.Update(t.Context(), restored) != nil {
		t.Error("a restored object cannot be labelled")
	}
	if restored.Spec.Regions = []string{"eu-west"}; !apierrors.IsForbidden(server.Client.Update(t.Context(), restored)) {
		t.Error("a restored object can be edited")
	}
	if err, want := edit("Federation", "MeshFederation"), `spec.defaults of the MeshFederation in the cluster "us-east"`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
}
