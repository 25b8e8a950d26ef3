package binding

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// gatewayNamespace stands for Causeway's.
const gatewayNamespace = metav1.NamespaceSystem

func gatewayPod(address, name, node string, terminating bool) discoveryv1.Endpoint {
	return discoveryv1.Endpoint{
		Addresses: []string{address}, NodeName: &node, Conditions: discoveryv1.EndpointConditions{Terminating: &terminating},
		TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: gatewayNamespace, Name: name},
	}
}

// awaitNames waits until the slice of the Service web names these pods and nodes, and returns it.
func (r *rig) awaitNames(want string) *discoveryv1.EndpointSlice {
	r.Helper()
	bound := &discoveryv1.EndpointSlice{}
	controllertest.Await(r, "the names "+want, func() bool {
		*bound = discoveryv1.EndpointSlice{ObjectMeta: named("web-causeway-ipv4", nil)}
		controllertest.Exists(r, r.kube, bound)
		var got []string
		for _, e := range bound.Endpoints {
			pod := ptr.Deref(e.TargetRef, corev1.ObjectReference{})
			got = append(got, pod.Namespace+"/"+pod.Name+"@"+ptr.Deref(e.NodeName, ""))
		}
		return fmt.Sprint(got) == want
	})
	return bound
}

func (r *rig) patch(o client.Object, text string) {
	r.Helper()
	if err := r.kube.Patch(r.Context(), o, client.RawPatch(types.MergePatchType, []byte(text))); err != nil {
		r.Fatal(err)
	}
}

const (
	unnamed, both = "[/@ /@]", "[kube-system/gateway-0@a kube-system/gateway-1@b]"
	negStatus     = "cloud.google.com/neg-status"
)

// bindWeb creates the import, the bound Service web, and the slice in which Kubernetes lists the gateways' pods.
func (r *rig) bindWeb() (web *corev1.Service, listed *discoveryv1.EndpointSlice) {
	r.Helper()
	listed = slice("causeway-gateway-abcde", gatewayService, "endpointslice-controller.k8s.io", "tunnel", 15443)
	listed.Namespace, listed.Endpoints = gatewayNamespace, []discoveryv1.Endpoint{
		gatewayPod("10.0.0.1", "gateway-0", "a", false), gatewayPod("10.0.0.2", "gateway-1", "b", false), gatewayPod("10.0.0.2", "gateway-2", "b", true),
	}
	web = &corev1.Service{ObjectMeta: named("web", nil), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "web", Port: 80}}}}
	web.Annotations = map[string]string{api.AnnotationImport: "checkout"}
	for _, o := range []client.Object{listed, r.imported, web} {
		controllertest.Create(r, r.kube, o)
	}
	return web, listed
}

// annotate sets an annotation to a JSON value; null removes it.
func (r *rig) annotate(o client.Object, key, value string) {
	r.Helper()
	r.patch(o, fmt.Sprintf(`{"metadata": {"annotations": {%q: %s}}}`, key, value))
}

func TestGatewaysAreNamedOnlyForALoadBalancer(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	web, _ := r.bindWeb()
	r.awaitNames(unnamed)
	r.annotate(web, negStatus, `"{}"`)
	r.awaitNames(both)
	r.annotate(web, boundservice.AnnotationNameGateways, `"false"`)
	r.awaitNames(unnamed)
	r.annotate(web, negStatus, "null")
	r.annotate(web, boundservice.AnnotationNameGateways, `"true"`)
	r.awaitNames(both)
	r.annotate(web, boundservice.AnnotationNameGateways, "null")
	r.awaitNames(unnamed)

	t.Log("Of the TargetGroupBindings, whose CRDs come late, only one counts that has this Service's pods as its targets.")
	key := client.ObjectKeyFromObject(web)
	for _, apiVersion := range []string{"elbv2.k8s.aws/v1beta1", "eks.amazonaws.com/v1"} {
		controllertest.TargetGroupBinding(t, r.kube, apiVersion, key, "instance")
		controllertest.TargetGroupBinding(t, r.kube, apiVersion, client.ObjectKey{Namespace: gatewayNamespace, Name: web.Name}, "ip")
		binding := controllertest.TargetGroupBinding(t, r.kube, apiVersion, key, "ip")
		r.awaitNames(both)
		controllertest.Delete(t, r.kube, binding)
		r.awaitNames(unnamed)
	}
}

func TestNamesStayAsTheyAreUntilTheTargetGroupBindingsAreRead(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	web, _ := r.bindWeb()
	without := r.awaitNames(unnamed)
	controllertest.TargetGroupBinding(t, r.kube, "elbv2.k8s.aws/v1beta1", client.ObjectKeyFromObject(web), "ip")
	successor := NewController(r.kube, r.recorder, gatewayNamespace, nil)
	for want, have := range map[bool]*discoveryv1.EndpointSlice{false: without, true: r.awaitNames(both)} {
		if got, err := successor.namesGateways(t.Context(), web, []discoveryv1.EndpointSlice{*have}); got != want || err != nil {
			t.Errorf("names = %t, %v for %v", got, err, have.Endpoints)
		}
	}
}

func TestNamesFollowTheGatewaysPods(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	web, listed := r.bindWeb()
	r.annotate(web, negStatus, `"{}"`)
	before := r.awaitNames(both)
	if before.Labels["team"] != "platform" {
		t.Errorf("the slice lacks the tenant label: %v", before.Labels)
	}
	if pods := readyPods([]discoveryv1.EndpointSlice{*before}); pods.Len() != 1 || !pods.Has(otherPods) {
		t.Errorf("gateways count as the Service's own pods: %v", pods)
	}

	t.Log("A pod that Kubernetes no longer lists keeps its name.")
	listed.Endpoints = []discoveryv1.Endpoint{gatewayPod("10.0.0.1", "gateway-3", "a", false)}
	r.update(listed)
	if after := r.awaitNames("[kube-system/gateway-3@a kube-system/gateway-1@b]"); after.Generation != before.Generation+2 {
		t.Errorf("one rename took %d writes", after.Generation-before.Generation)
	}

	t.Log("A new gateway waits for its name, unless it is the only one.")
	r.gateways.Endpoints[0].Addresses[0] = "10.0.0.3"
	r.update(r.gateways)
	r.awaitNames("[kube-system/gateway-1@b]")
	r.gateways.Endpoints[1].Addresses[0] = "10.0.0.4"
	r.update(r.gateways)
	r.awaitNames(unnamed)
	listed.Endpoints = []discoveryv1.Endpoint{gatewayPod("10.0.0.3", "gateway-0", "a", false), gatewayPod("10.0.0.4", "gateway-1", "b", false)}
	r.update(listed)
	r.awaitNames(both)

	r.patch(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}, `{"metadata": {"labels": {"istio.io/dataplane-mode": "ambient"}}}`)
	r.awaitNames(unnamed)
	r.annotate(web, boundservice.AnnotationNameGateways, `"true"`)
	r.awaitNames(both)
	r.patch(web, `{"spec": {"type": "NodePort", "externalTrafficPolicy": "Local"}}`)
	r.awaitNames("[kube-system/gateway-0@ kube-system/gateway-1@]")
}
