package crds

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func TestNoRevertTakesFieldsAway(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server, err := controllertest.Start(controllertest.Causeway, controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	c, ctx := server.Client, t.Context()
	controllertest.Create(t, c, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}})
	for _, path := range []string{"rbac/downgrade.yaml", "operator/deployment.yaml"} {
		controllertest.Apply(t, c, "../../config/"+path)
	}
	patch := func(o client.Object, operation string, options ...client.PatchOption) error {
		return c.Patch(ctx, o, client.RawPatch("application/json-patch+json", []byte("["+operation+"]")), options...)
	}
	answers := func(o client.Object, operation, want string) {
		t.Helper()
		controllertest.Await(t, "the answer "+want, func() bool { return strings.Contains(fmt.Sprint(patch(o, operation, client.DryRunAll)), want) })
	}
	const title, drains = `"path": "/spec/versions/0/schema/openAPIV3Schema/title"`, "drains." + api.GroupName
	all, _ := read()
	for _, d := range all {
		if !d.shared {
			answers(definitionOf(t, c, d.object.GetName()), `{"op": "remove", `+title+`}`, "hooks.crds=false")
		}
	}

	t.Log("This release's hook leaves a later one's CRD alone.")
	err = errors.Join(patch(definitionOf(t, c, drains), `{"op": "replace", "value": "schema 100", `+title+`}`), Apply(ctx, c, t.Logf))
	if n := schemaOf(definitionOf(t, c, drains)); err != nil || n != 100 {
		t.Errorf("schema %d, %v", n, err)
	}

	t.Log("The operators stay while an older one would misread an object.")
	const (
		to5     = `{"op": "remove", "path": "/spec/template/metadata/annotations"}`
		schema  = `"path": "/spec/template/metadata/annotations/federation.causeway.dev~1schema"`
		to6     = `{"op": "replace", "value": "6", ` + schema + `}`
		upgrade = `{"op": "replace", "value": "100", ` + schema + `}`
	)
	operators := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: api.SystemNamespace, Name: "causeway-operator"}}
	answers(operators, fmt.Sprintf(`{"op": "test", "value": "%d", %s}`, schemaOf(definitionOf(t, c, "failoverdrills."+api.GroupName)), schema), "<nil>")
	for _, misread := range []struct {
		path, refused, allowed string
		kind                   client.Object
	}{
		{"../../config/samples/fleet/operations/drain.yaml", to5, to6, &api.Drain{}},
		{"../../config/samples/failoverdrill-checks.yaml", to5, to6, &api.FailoverDrill{}},
		{"testdata/drain-except.yaml", to6, upgrade, &api.Drain{}},
		{"testdata/drill-except.yaml", to6, upgrade, &api.FailoverDrill{}},
	} {
		controllertest.Apply(t, c, misread.path)
		answers(operators, misread.refused, "first delete the ")
		answers(operators, misread.allowed, "<nil>")
		if err := c.DeleteAllOf(ctx, misread.kind); err != nil {
			t.Fatal(err)
		}
		answers(operators, misread.refused, "<nil>")
	}
}
