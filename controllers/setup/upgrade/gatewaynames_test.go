package upgrade_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/federation/version"
)

func TestABoundServiceThatWouldLoseItsGatewaysNamesIsListed(t *testing.T) {
	from, namespace := installed(t, "dev", "mine", version.Latest().Schema), controllertest.Namespace(t, kube, "shop")
	t.Cleanup(func() { // Find reads all namespaces
		if err := kube.DeleteAllOf(context.Background(), &discoveryv1.EndpointSlice{}, client.InNamespace(namespace)); err != nil {
			t.Error(err)
		}
	})
	for name, annotations := range map[string]map[string]string{
		"plain": nil, "aws-nodes": nil, "aws-pods": nil, "unnamed": nil, "local-pods": nil,
		"gke":      {"cloud.google.com/neg-status": "{}"},
		"kept":     {boundservice.AnnotationNameGateways: "true"},
		"given-up": {boundservice.AnnotationNameGateways: "false"},
	} {
		controllertest.Create(t, kube, &corev1.Service{Namespace: namespace, Name: name, Annotations: annotations, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}})
		for _, suffix := range []string{"-ipv4", "-ipv4-udp"} {
			slice := &discoveryv1.EndpointSlice{
				Namespace: namespace, Name: name + suffix, AddressType: discoveryv1.AddressTypeIPv4,
				Labels:    map[string]string{discoveryv1.LabelServiceName: name, discoveryv1.LabelManagedBy: api.ManagedBy, api.AnnotationImport: "checkout"},
				Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.0.0.1"}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "causeway-gateway-0"}}},
			}
			switch name {
			case "unnamed":
				slice.Endpoints[0].TargetRef = nil
			case "local-pods":
				slice.Labels[boundservice.LabelLocalPods] = "true"
			}
			controllertest.Create(t, kube, slice)
		}
	}
	controllertest.TargetGroupBinding(t, kube, "elbv2.k8s.aws/v1beta1", client.ObjectKey{Namespace: namespace, Name: "aws-pods"}, "ip")
	controllertest.TargetGroupBinding(t, kube, "elbv2.k8s.aws/v1beta1", client.ObjectKey{Namespace: namespace, Name: "aws-nodes"}, "instance")
	changes, err := upgrade.Find(t.Context(), kube, from, upgrade.Values{})
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, c := range changes {
		if name, ok := strings.CutPrefix(c.Object, "Service "+namespace+"/"); ok {
			listed = append(listed, name)
			if want := "--namespace " + namespace + " annotate service " + name + " federation.causeway.dev/name-gateways=true"; !strings.Contains(c.Remedy, want) {
				t.Errorf("the remedy %q lacks %q", c.Remedy, want)
			}
		}
	}
	if want := []string{"aws-nodes", "plain"}; !slices.Equal(listed, want) {
		t.Errorf("listed are %q, want %q", listed, want)
	}
}
