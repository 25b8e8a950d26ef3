package servicebind_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// endpoints lead to the old pod. With a leader they are as Patroni writes them.
func (r *rig) endpoints(name, leader string) client.Object {
	e := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Endpoints", "subsets": []any{map[string]any{
		"addresses": []any{map[string]any{"ip": oldPod, "targetRef": map[string]any{"kind": "Pod", "namespace": r.key.Namespace, "name": "old"}}},
		"ports":     []any{map[string]any{"port": int64(port)}},
	}}}}
	e.SetNamespace(r.key.Namespace)
	if e.SetName(name); leader != "" {
		e.SetAnnotations(map[string]string{"leader": leader, "ttl": "30", "transitions": "0"})
	}
	return e
}

func (r *rig) withoutSelector(name string) *corev1.Service {
	s := r.selecting(name, "")
	s.Spec.Selector = nil
	return s
}

func (r *rig) exportFrom(source string) {
	export := &mcs.ServiceExport{ObjectMeta: r.meta("db")}
	export.Annotations = map[string]string{api.AnnotationEndpointsFrom: source}
	controllertest.Create(r, kube, export)
}

func TestAnotherControllersEndpointsAreLeftAlone(t *testing.T) {
	for says, theirs := range map[string]func(*rig) client.Object{
		"leader lock":                 func(r *rig) client.Object { return r.endpoints("db", "db-0") },
		"were not made by Kubernetes": func(r *rig) client.Object { return r.endpoints("db", "") },
		"the EndpointSlice theirs": func(r *rig) client.Object {
			slice := &discoveryv1.EndpointSlice{ObjectMeta: r.meta("theirs"), AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{oldPod}}}}
			slice.Labels = map[string]string{discoveryv1.LabelServiceName: "db", discoveryv1.LabelManagedBy: "their-controller.k8s.io"}
			return slice
		},
	} {
		t.Run(says, func(t *testing.T) {
			r := newRig(t)
			o := theirs(r)
			controllertest.Create(t, kube, o)
			version := o.GetResourceVersion()
			r.refusesBind(servicebind.Options{}, says, boundservice.OwnerDocs) // it would create the Service

			controllertest.Create(t, kube, r.withoutSelector("db"))
			controllertest.Create(t, kube, r.selecting("primary", "new"))
			r.exportFrom("primary")
			r.awaitCalls(oldPod, newPod)
			r.refusesBind(servicebind.Options{}, says)
			r.refusesBind(always, says)

			r.patch(r.service(), fmt.Sprintf(`{"metadata":{"annotations":{%q:"db"}}}`, api.AnnotationImport))
			r.awaitCalls(oldPod+" "+gateway, newPod)
			r.refusesBind(servicebind.Options{}, says)
			if got := r.checks(check.Warning, says, "Leave that as it is"); strings.Contains(got.Fix, "delete") {
				t.Error(got.Fix)
			}
			r.fence()
			r.awaitBypassingServices(false, "db")
			r.refusesUnbind(true, says) // with the selector of primary, Kubernetes would overwrite them

			controllertest.Delete(t, kube, &corev1.Service{ObjectMeta: r.meta("primary")})
			if text := r.unbind(false); strings.Contains(text, "delete") {
				t.Error(text)
			}
			if !controllertest.Exists(t, kube, o) || o.GetResourceVersion() != version {
				t.Errorf("%s was changed", says)
			}
		})
	}
}

func TestTheSelectorIsNotMovedOntoAnotherControllersEndpoints(t *testing.T) {
	r := newExported(t)
	controllertest.Create(t, kube, r.endpoints("db-pods", "db-0"))
	r.refusesBind(always, "the Endpoints db-pods hold a leader lock")
}

func TestTheSelectorOfAnOperatorsServiceIsNotMoved(t *testing.T) {
	r := newExported(t)
	s := r.service()
	s.OwnerReferences = []metav1.OwnerReference{{APIVersion: "postgresql.cnpg.io/v1", Kind: "Cluster", Name: "pg", UID: "1", Controller: new(true)}}
	r.must(kube.Update(t.Context(), s))
	r.refusesBind(always, "the Cluster pg", boundservice.OwnerDocs)
	r.fence()
	r.refusesBind(servicebind.Options{}, "the Cluster pg", boundservice.OwnerDocs)
}

func TestTheDocumentedSetUpBesidePatroniIsFenced(t *testing.T) {
	r := newRig(t)
	lock := r.endpoints("pg", "pg-0")
	for _, o := range []client.Object{r.withoutSelector("pg"), lock, r.withoutSelector("db")} {
		controllertest.Create(t, kube, o)
	}
	version := lock.GetResourceVersion()
	r.exportFrom("pg")
	r.fence()
	r.bind(servicebind.Options{})
	r.awaitCalls(gateway, oldPod)
	r.awaitBypassingServices(false)
	r.checks(check.OK)
	r.unbind(false)
	if !controllertest.Exists(t, kube, lock) || lock.GetResourceVersion() != version {
		t.Error("the leader lock was changed")
	}
}
