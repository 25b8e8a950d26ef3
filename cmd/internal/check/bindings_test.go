package check

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

func TestEachFaultOfABindingHasOneFinding(t *testing.T) {
	slice := func(manager string) discoveryv1.EndpointSlice {
		return discoveryv1.EndpointSlice{
			ObjectMeta: metav1.ObjectMeta{Name: "web-x", Labels: map[string]string{discoveryv1.LabelManagedBy: manager}}, Endpoints: make([]discoveryv1.Endpoint, 1),
		}
	}
	for want, spoil := range map[string]func(*Binding){
		"": func(*Binding) {},
		"failed binding: shop/web: Causeway has no ServiceImport shop/checkout | Export":  func(b *Binding) { b.Import = nil },
		"failed binding: shop/web: *does not carry the port 81/TCP; it has 80/TCP | Give": func(b *Binding) { b.Service.Spec.Ports[0].Port = 81 },
		"failed binding: shop/web: *does not carry the port 80/UDP":                       func(b *Binding) { b.Service.Spec.Ports[0].Protocol = corev1.ProtocolUDP },
		"failed binding: shop/web: a headless*| Bind a Service with a cluster IP":         func(b *Binding) { b.Service.Spec.ClusterIP = corev1.ClusterIPNone },
		"failed binding: shop/web: *ExternalName":                                         func(b *Binding) { b.Service.Spec.Type = corev1.ServiceTypeExternalName },
		"failed binding: shop/web: the import checkout is headless":                       func(b *Binding) { b.Import.Spec.Type = mcs.Headless },
		`failed binding: shop/web: *is "other/checkout" | *own namespace`:                 func(b *Binding) { b.Service.Annotations[api.AnnotationImport] = "other/checkout" },
		"failed binding: shop/web has no EndpointSlice":                                   func(b *Binding) { b.Slices = nil },
		"warning binding: shop/web has no selector*| Run `causewayctl bind shop/web --import checkout`": func(b *Binding) {
			b.Slices = append(b.Slices, slice("endpointslice-controller.k8s.io"))
		},
		"warning binding: shop/web has no selector*was not made by Kubernetes*Leave that as it is": func(b *Binding) {
			b.Slices = append(b.Slices, slice("my-controller.k8s.io"))
		},
		"failed binding: shop/web has a selector*past the fence*| Remove the selector": func(b *Binding) {
			b.Import.Labels[api.LabelFenced], b.Service.Spec.Selector = "true", map[string]string{"app": "web"}
		},
		"failed binding: shop/web has a selector*| The Cluster pg owns the Service": func(b *Binding) {
			b.Import.Labels[api.LabelFenced], b.Service.Spec.Selector = "true", map[string]string{"app": "web"}
			b.Service.OwnerReferences = []metav1.OwnerReference{{Kind: "Cluster", Name: "pg", Controller: new(true)}}
		},
		"failed binding: the EndpointSlice web-x of shop/web takes calls past the fence": func(b *Binding) {
			b.Import.Labels[api.LabelFenced], b.Slices = "true", append(b.Slices, slice("endpointslice-controller.k8s.io"))
		},
		"warning binding: `bind --always` or `unbind` has not finished": func(b *Binding) { b.Service.Annotations[boundservice.AnnotationMoving] = "true" },
	} {
		b := Binding{
			Service: &corev1.Service{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", Annotations: map[string]string{api.AnnotationImport: "checkout"}},
				Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
			},
			Import: &mcs.ServiceImport{
				ObjectMeta: metav1.ObjectMeta{Name: "checkout", Labels: map[string]string{api.LabelManagedBy: api.ManagedBy}},
				Spec:       mcs.ServiceImportSpec{Ports: []mcs.ServicePort{{Port: 80}}},
			},
			Slices: []discoveryv1.EndpointSlice{slice(api.ManagedBy)},
		}
		spoil(&b)
		f := healthy(1)
		f.Bindings.Value = []Binding{b}
		if got := findings(t, Judge(f)); len(got) != min(len(want), 1) || want != "" && !matches(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
