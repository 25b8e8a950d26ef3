package binding

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestABoundServiceKeepsAStoppingGatewayAndNeverTurnsToIt(t *testing.T) {
	service := &corev1.Service{Spec: corev1.ServiceSpec{IPFamilies: []corev1.IPFamily{corev1.IPv4Protocol}, Ports: []corev1.ServicePort{{Name: "http", Port: 80}}}}
	source := slice("derived-ipv4", "derived", api.ManagedBy, "http", 20000)
	source.Endpoints = []discoveryv1.Endpoint{
		{Addresses: []string{"10.0.0.1"}, Hints: &discoveryv1.EndpointHints{ForZones: []discoveryv1.ForZone{{Name: "a"}}},
			Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(true), Serving: ptr.To(true), Terminating: ptr.To(false)}},
		{Addresses: []string{"10.0.0.2"}, Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(false), Serving: ptr.To(true), Terminating: ptr.To(true)}},
	}
	for _, standby := range []bool{false, true} {
		got := copies(service, service, []discoveryv1.EndpointSlice{*source}, standby)[0].Endpoints
		if c := got[0].Conditions; *c.Ready == standby || !*c.Serving || got[0].Hints == nil {
			t.Errorf("standby %t: the gateway in use is %v", standby, got[0])
		}
		if c := got[1].Conditions; *c.Ready || !*c.Terminating || *c.Serving == standby {
			t.Errorf("standby %t: the stopping gateway is %v", standby, got[1])
		}
	}
}
