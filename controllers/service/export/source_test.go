package export

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func (r *rig) slice(service, manager, port string, endpoints ...discoveryv1.Endpoint) {
	r.t.Helper()
	controllertest.Create(r.t, kube, &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: r.name.Namespace, GenerateName: service, Labels: map[string]string{discoveryv1.LabelServiceName: service, discoveryv1.LabelManagedBy: manager}},
		AddressType: discoveryv1.AddressTypeIPv4, Endpoints: endpoints, Ports: []discoveryv1.EndpointPort{{Name: &port, Port: ptr.To[int32](9090)}},
	})
}

func TestTheGatewaysInABoundServiceAreNotExported(t *testing.T) {
	r, f := exported(t, plain)
	r.slice("checkout", api.ManagedBy, "http", at("10.0.0.8", isReady), at("10.0.0.9", stillServes))
	r.reconcile()
	if d := cmp.Diff(reconcile.PortEndpoints{Ready: []string{}}, f.endpoints[r.name][80]); d != "" {
		t.Error(d)
	}
}

func TestAnExportTakesItsPodsFromAnotherService(t *testing.T) {
	r, f := exported(t, func(spec *corev1.ServiceSpec) { spec.Ports = append(spec.Ports, tcp("admin", 81)) })
	r.list(discoveryv1.AddressTypeIPv4, at("10.0.0.1", isReady)) // left from a selector
	from := func(name string, want []string, says string) {
		t.Helper()
		x := r.get()
		x.Annotations = map[string]string{api.AnnotationEndpointsFrom: name}
		if err := kube.Update(t.Context(), x); err != nil {
			t.Fatal(err)
		}
		r.want(api.ConditionServiceSupported, metav1.ConditionFalse, api.ReasonUnreachableEndpoints, says)
		if d := cmp.Diff(want, f.endpoints[r.name][80].Ready); d != "" || len(f.endpoints[r.name]) != 2 || len(r.published().Ports) != 2 {
			t.Errorf("from %q: the engine has %v\n%s", name, f.endpoints[r.name], d)
		}
	}
	from("other/pods", []string{}, "no name of a Service")
	from("pods", []string{}, "there is no Service pods")
	controllertest.Create(t, kube, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: r.name.Namespace, Name: "pods"}, Spec: ports(tcp("web", 80), tcp("secret", 82))})
	r.slice("pods", "other", "web", at("10.0.0.2", isReady))
	r.slice("pods", "other", "secret", at("10.0.0.2", isReady))
	from("pods", []string{"10.0.0.2:9090"}, "has no port 81/TCP")
}
