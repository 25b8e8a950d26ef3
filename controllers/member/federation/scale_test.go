package federation

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/exposure"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const gatewaySet = exposure.GatewaySet

// scaling is a namespace with gateways' pods, as their headless Service's slice shows them.
type scaling struct {
	t         *testing.T
	gateways  *exposure.Gateways
	namespace string
	now       time.Time
	// stopping says that the last pod is terminating.
	stopping bool
}

func newScaling(t *testing.T) *scaling {
	s := &scaling{t: t, now: time.Now(), namespace: controllertest.Namespace(t, kube, "scaling")}
	s.gateways = exposure.New(kube, kube, nil, s.namespace, func() time.Time { return s.now })
	return s
}

// run has so many pods, in the zones a and b in turn, and returns the settings after a look.
func (s *scaling) run(pods int) (out engine.Settings) {
	s.t.Helper()
	slice := &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4,
		ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: "pods", Labels: map[string]string{discoveryv1.LabelServiceName: gatewaySet}}}
	for i := range pods {
		digit := "0123"[i : i+1]
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{Addresses: []string{"10.0.0.1" + digit}, Zone: new("abab"[i : i+1]), TargetRef: &corev1.ObjectReference{Name: gatewaySet + "-" + digit}})
	}
	slice.Endpoints[pods-1].Conditions.Terminating = &s.stopping
	if err := client.IgnoreNotFound(kube.Delete(s.t.Context(), slice)); err != nil {
		s.t.Fatal(err)
	}
	controllertest.Create(s.t, kube, slice)
	if err := s.gateways.Reconcile(s.t.Context(), &api.MeshFederation{}); err != nil {
		s.t.Fatal(err)
	}
	addresses, err := s.gateways.Observe(s.t.Context(), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	addresses.Apply(&out)
	return out
}

func (s *scaling) service(name string) *corev1.Service {
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: name}}
	if !controllertest.Exists(s.t, kube, service) {
		return nil
	}
	return service
}

// chart creates a replica's Service as the chart does.
func (s *scaling) chart(instance string, ips ...string) {
	service := exposing(s.namespace, instance, corev1.ServiceTypeLoadBalancer)
	for _, ip := range ips {
		service.Status.LoadBalancer.Ingress = append(service.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: ip})
	}
	service.Annotations = map[string]string{"lb.example.org/internal": "true", "lb.example.org/address": instance, "meta.helm.sh/release-name": "causeway"}
	service.Spec.LoadBalancerSourceRanges, service.Spec.PublishNotReadyAddresses = []string{"192.0.2.0/24"}, true
	controllertest.CreateWithStatus(s.t, kube, service)
}

func TestAReplicaThatScalingAddsIsExposedLikeTheOthers(t *testing.T) {
	const third, fourth = gatewaySet + "-2", gatewaySet + "-3"
	s := newScaling(t)
	s.chart(gatewaySet+"-0", "192.0.2.1", "2001:db8::1")
	s.chart(gatewaySet+"-1", "192.0.2.2")
	settings := s.run(4)
	added := s.service(third + "-scaled")
	if added == nil || added.Spec.Selector["statefulset.kubernetes.io/pod-name"] != third || added.Spec.Type != corev1.ServiceTypeLoadBalancer ||
		len(added.Spec.LoadBalancerSourceRanges) != 1 || !added.Spec.PublishNotReadyAddresses {
		t.Fatalf("%+v", added)
	}
	if diff := cmp.Diff(map[string]string{"lb.example.org/internal": "true"}, added.Annotations); diff != "" {
		t.Error(diff)
	}
	if address, known := settings.Exposed[third]; !known || address != "" {
		t.Errorf("before its load balancer has an address it is advertised: %v", settings.Exposed)
	}
	if got := settings.Replicas[gatewaySet+"-0"]; got != (reconcile.Replica{Zone: "a", SecondIP: "2001:db8::1"}) || settings.Replicas[fourth].Zone != "b" {
		t.Errorf("replicas: %v", settings.Replicas)
	}

	s.chart(third, "192.0.2.3") // a release with three replicas
	if settings = s.run(3); s.service(third+"-scaled") != nil || settings.Exposed[third] != "192.0.2.3:15443" {
		t.Errorf("the chart's Service has not taken over: %v", settings.Exposed)
	}
	if s.service(fourth+"-scaled") == nil {
		t.Error("a pod that may be restarting has lost its Service")
	}
	s.now = s.now.Add(exposure.ScaledRetention)
	if s.run(3); s.service(fourth+"-scaled") != nil {
		t.Error("the Service of a pod that has gone stays")
	}
	s.stopping = true
	if s.run(4); s.service(fourth+"-scaled") != nil {
		t.Error("a pod that is stopping has got a Service")
	}
}

func TestAReplicaThatScalingAddsGetsAPortOfTheSharedBalancer(t *testing.T) {
	s := newScaling(t)
	shared := exposing(s.namespace, "causeway-gateways", corev1.ServiceTypeLoadBalancer, corev1.LoadBalancerIngress{IP: "192.0.2.1"})
	shared.Labels = map[string]string{api.LabelGatewayPorts: "true"}
	shared.Spec.Ports = []corev1.ServicePort{{Name: gatewaySet + "-0", Port: 443, TargetPort: intstr.FromInt32(15443)}}
	controllertest.CreateWithStatus(t, kube, shared)
	if got := s.run(3).Exposed; got[gatewaySet+"-1"] != "192.0.2.1:444" || got[gatewaySet+"-2"] != "192.0.2.1:445" {
		t.Error(got)
	}
}
