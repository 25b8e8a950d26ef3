package install_test

import (
	"context"
	"testing"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// The API server drops its work on a deleted CRD after a conflict, and does not resume it for a change of the condition
// Terminating alone. Its own report of a failure can be that change. Here the test writes the report.
func TestLeaveResumesADeletionThatTheAPIServerHasDropped(t *testing.T) {
	c := usable(t)
	c.must(c.apply("dev", c.initWith(func(o *install.InitOptions) { o.DNS = install.DNSSkip })))
	scheme := controllertest.Scheme()
	c.must(apiextensionsv1.AddToScheme(scheme))
	kube, err := client.New(server.Config, client.Options{Scheme: scheme})
	c.must(err)
	patch := func(o client.Object, text string) {
		t.Helper()
		c.must(kube.Patch(t.Context(), o, client.RawPatch(types.MergePatchType, []byte(text))))
	}
	held := &api.AccessPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "held", Finalizers: []string{"example.org/hold"}},
		Spec:       api.AccessPolicySpec{Allow: []api.AccessRule{{Clusters: []string{"us-west"}}}},
	}
	controllertest.Create(t, kube, held)
	crd := &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: "accesspolicies." + api.GroupName}}
	patch(crd, `{"metadata":{"managedFields":[{}]}}`) // they would be a second change

	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	run, left := c.as("dev"), make(chan error, 1)
	go func() { left <- install.Leave(ctx, run, install.LeaveOptions{Purge: true}) }()
	c.await("the API server to delete the CRD's objects", func() bool {
		return controllertest.Exists(t, kube, held) && held.DeletionTimestamp != nil
	})
	c.must(kube.Get(t.Context(), client.ObjectKeyFromObject(crd), crd))
	apihelpers.FindCRDCondition(crd, apiextensionsv1.Terminating).Reason = "InstanceDeletionFailed"
	c.must(kube.Status().Update(t.Context(), crd))
	patch(held, `{"metadata":{"finalizers":null}}`)

	c.must(<-left)
	c.wantNothingLeft()
}
