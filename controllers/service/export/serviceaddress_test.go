package export

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestOnlyAServiceThatCannotLeadBackHasAnAddressForGateways(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*corev1.Service)
		want   string
	}{
		"plain":       {func(*corev1.Service) {}, "10.96.0.9:80"},
		"bound":       {change: func(s *corev1.Service) { s.Annotations = map[string]string{api.AnnotationImport: "checkout"} }},
		"headless":    {change: func(s *corev1.Service) { s.Spec.ClusterIP = corev1.ClusterIPNone }},
		"no selector": {change: func(s *corev1.Service) { s.Spec.Selector = nil }},
	} {
		source := &corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.9", Selector: map[string]string{"app": "checkout"}, Ports: []corev1.ServicePort{{Port: 80}}}}
		c.change(source)
		if got := (&backends{source: source}).serviceAddress(80); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
