package crds

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/version"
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
		controllertest.Apply(t, c, "../../../config/"+path)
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

	t.Log("The upgrade check tells the release by the same number.")
	operators := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: api.SystemNamespace, Name: "causeway-operator"}}
	n := schemaOf(definitionOf(t, c, "failoverdrills."+api.GroupName))
	if !controllertest.Exists(t, c, operators) || operators.Spec.Template.Annotations[api.GroupName+"/schema"] != strconv.Itoa(n) || n != version.Latest().Schema+1 {
		t.Errorf("the CRDs have schema %d, the latest release %d, and the operators %v", n, version.Latest().Schema, operators.Spec.Template.Annotations)
	}
}
