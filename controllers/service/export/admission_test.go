package export

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestAnnotationsThatWouldCloseAServiceAreRefused(t *testing.T) {
	server, err := controllertest.Start(controllertest.Causeway, controllertest.MCS) // the other tests write such annotations
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	kube := server.Client
	annotated := func(key, value string) *mcs.ServiceExport {
		return &mcs.ServiceExport{ObjectMeta: metav1.ObjectMeta{Namespace: "default", GenerateName: "db-", Annotations: map[string]string{api.GroupName + "/" + key: value}}}
	}
	apply := func(x *mcs.ServiceExport) error { return kube.Create(t.Context(), x.DeepCopy(), client.DryRunAll) }
	old := annotated("allowed-region", "eu-west")
	controllertest.Create(t, kube, old)
	controllertest.CreateWithStatus(t, kube, &api.MeshFederation{
		ObjectMeta: metav1.ObjectMeta{Name: "prod"},
		Spec: api.MeshFederationSpec{
			Federation: "prod", Cluster: api.ClusterIdentity{Name: "a", Region: "eu-west"}, TrustDomain: "mesh.example.org",
			IssuerRef: api.IssuerReference{Name: "ca"}, Join: &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}},
		},
		Status: api.MeshFederationStatus{Members: []api.MemberStatus{
			{Name: "a", Self: true, Region: "eu-west", Jurisdiction: "EU", Verdict: "Reachable"}, {Name: "b", Region: "us-east", Verdict: "Reachable"},
		}},
	})
	controllertest.Apply(t, kube, "../../../config/rbac/exports.yaml")
	controllertest.Await(t, "the policies", func() bool { return apply(annotated("allowed-regions", "mars")) != nil })

	for _, c := range []struct{ key, value, says string }{
		{"allowed-region", "eu-west", "allowed-region is no residency rule"},
		{"alowed-regions", "eu-west", "no residency rule"}, //nolint:misspell // on purpose
		{"denied-clusters", "b", "no residency rule"},
		{"allowed-regions", "eu-west us-east", "cannot be read"},
		{"allowed-regions", "us-east, eu-wset", `"eu-wset", where no member is, and not "eu-west"`},
		{"allowed-jurisdictions", "eu", `"eu", where no member is, and not "EU"`},
		{"endpoints-from", "shop/db", "name of a Service"},
		{"allowed-regions", "us-east", ""},
		{"allowed-jurisdictions", "CH, EU", ""},
		{"endpoints-from", "db-pods", ""},
		{"endpoint-weight", "many", ""},
	} {
		const override = api.GroupName + "/skip-validation"
		x := annotated(c.key, c.value)
		if err := apply(x); (err == nil) != (c.says == "") || err != nil && (!strings.Contains(err.Error(), c.says) || !strings.Contains(err.Error(), override)) {
			t.Errorf("%s: %q: %v, want %q", c.key, c.value, err, c.says)
		}
		x.Annotations[override] = "true"
		if err := apply(x); err != nil {
			t.Errorf("%s: %q with the override: %v", c.key, c.value, err)
		}
	}

	t.Log("The policy refuses the lists on which the operator closes a service, and no others.")
	for _, value := range []string{
		"", " ", "a,", "a;b", `["a"]`, "-a", "a_B.c", " a ,\tb\n", strings.Repeat("r", 63), strings.Repeat("r", 64),
		strings.Repeat("r,", maxPlaces-1) + "r", strings.Repeat("r,", maxPlaces) + "r",
	} {
		x := annotated("denied-regions", value)
		if _, faults := residency(x.Annotations, &reconcile.View{}); (apply(x) != nil) != (len(faults) > 0) {
			t.Errorf("%q: the API server says %v, and the operator %v", value, apply(x), faults)
		}
	}

	t.Log("An old mistake blocks no other write, and a new one is refused in an update too.")
	old.Finalizers = []string{api.Finalizer}
	if err := kube.Update(t.Context(), old); err != nil {
		t.Error(err)
	}
	old.Annotations = nil
	if err := kube.Update(t.Context(), old); err != nil {
		t.Error(err)
	}
	for value, refused := range map[string]bool{"eu-west": false, "eu-wset": true, "": true} {
		old.Annotations = map[string]string{api.AnnotationAllowedRegions: value}
		if err := kube.Update(t.Context(), old, client.DryRunAll); (err != nil) != refused {
			t.Errorf("an update to %q: %v", value, err)
		}
	}
}

func TestTheExportThatABoundServiceDependsOnIsNotDeleted(t *testing.T) {
	server, err := controllertest.Start(controllertest.Causeway, controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	kube := server.Client
	controllertest.Apply(t, kube, "../../../config/rbac/exports.yaml")
	for name, c := range map[string]struct {
		imported            string
		selector            map[string]string
		deliberate, refused bool
	}{
		"always":     {imported: "always", refused: true},
		"guarded":    {imported: "guarded", selector: map[string]string{"app": "db", api.LabelFenced: "true"}, refused: true},
		"deliberate": {imported: "deliberate", deliberate: true},
		"selecting":  {imported: "selecting", selector: map[string]string{"app": "db"}},
		"another":    {imported: "always"},
		"unbound":    {},
	} {
		controllertest.Create(t, kube, &corev1.Service{
			Namespace: "default", Name: name, Annotations: map[string]string{api.AnnotationImport: c.imported},
			Spec: corev1.ServiceSpec{Selector: c.selector, Ports: []corev1.ServicePort{{Port: 80}}},
		})
		export := &mcs.ServiceExport{Namespace: "default", Name: name, Annotations: map[string]string{api.GroupName + "/allow-delete": strconv.FormatBool(c.deliberate)}}
		controllertest.Create(t, kube, export)
		prune := func() error { return kube.Delete(t.Context(), export, client.DryRunAll) }
		if c.refused {
			controllertest.Await(t, "the refusal of "+name, func() bool { return strings.Contains(fmt.Sprint(prune()), "causewayctl unbind default/"+name) })
			continue
		}
		t.Cleanup(func() { // the policy is in force by then
			if err := kube.Delete(context.WithoutCancel(t.Context()), export); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
