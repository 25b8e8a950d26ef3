package cleanup

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
)

func (g *guarded) awaitKept(want bool, all ...client.Object) {
	g.Helper()
	for _, o := range all {
		controllertest.Await(g, fmt.Sprintf("the refusal for %s to be %t", o.GetName(), want), func() bool {
			err := g.admin.Delete(g.Context(), o.DeepCopyObject().(client.Object), client.DryRunAll)
			if err != nil && !strings.Contains(err.Error(), o.GetName()+" federation.causeway.dev/allow-delete=true") {
				g.Fatalf("deleting %s: %v", o.GetName(), err)
			}
			return want == (err != nil)
		})
	}
}

func (g *guarded) merge(o client.Object, patch string) {
	g.Helper()
	if err := g.admin.Patch(g.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		g.Fatal(err)
	}
}

func TestAMemberKeepsItsRestrictionsAndKeys(t *testing.T) {
	g := newGuarded(t)
	controllertest.Apply(t, g.admin, "../../../config/rbac/deletions.yaml")
	crd := func(name string) client.Object {
		return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": map[string]any{"name": name}}}
	}
	secret := func(namespace, name string) client.Object {
		return g.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}})
	}
	root, storeCA := secret(api.SystemNamespace, "causeway-root"), secret(api.SystemNamespace, builtinstore.SecretCA)
	kept := []client.Object{root, storeCA, crd("serviceexports.multicluster.x-k8s.io"), crd("serviceimports.multicluster.x-k8s.io")}
	for _, plural := range []string{"routingpolicies", "accesspolicies", "drains", "meshfederations"} {
		kept = append(kept, crd(plural+"."+api.GroupName))
	}
	g.awaitKept(true, kept[1:]...)
	g.awaitKept(false, root, crd("failoverdrills."+api.GroupName), secret(api.SystemNamespace, "other"), secret("default", builtinstore.SecretCA))
	g.merge(g.federation, `{"spec": {"issuerRef": {"name": "causeway-root"}}}`)
	g.awaitKept(true, root)
	if err := g.admin.DeleteAllOf(t.Context(), &corev1.Secret{}, client.InNamespace(api.SystemNamespace)); !apierrors.IsForbidden(err) {
		t.Errorf("deleting all Secrets: %v", err)
	}

	t.Log("Each can be deleted on purpose.")
	for _, o := range kept {
		g.merge(o, `{"metadata": {"annotations": {"federation.causeway.dev/allow-delete": "true"}}}`)
		g.awaitKept(false, o)
		g.merge(o, `{"metadata": {"annotations": {"federation.causeway.dev/allow-delete": null}}}`)
	}
	g.merge(g.federation, `{"metadata": {"annotations": {"federation.causeway.dev/allow-uninstall": "true"}}}`)
	g.awaitKept(false, kept...)
	g.merge(g.federation, `{"metadata": {"annotations": null}}`)
	g.awaitKept(true, kept...)

	t.Log("The operator may delete an author's intermediate, a namespace can end, and an uninstall releases the rest.")
	g.merge(storeCA, `{"metadata": {"ownerReferences": [{"apiVersion": "federation.causeway.dev/v1alpha1", "kind": "MeshFederation", "name": "prod", "uid": "1"}]}}`)
	g.awaitKept(false, storeCA)
	controllertest.Delete(t, g.admin, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}})
	g.awaitKept(false, root)
	if err := Run(t.Context(), g.hook, Config{}); err != nil {
		t.Fatal(err)
	}
	g.awaitKept(false, kept...)
}
