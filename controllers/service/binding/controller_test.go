package binding

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// rig is the controller on a real API server, with the import checkout as controllers/service/serviceimport writes it.
type rig struct {
	*testing.T
	config   *rest.Config
	kube     client.Client
	recorder *events.FakeRecorder
	imported *mcs.ServiceImport
	gateways *discoveryv1.EndpointSlice
}

const namespace = "default"

func named(name string, labels map[string]string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: labels}
}

func slice(name, service, manager, port string, number int32, addresses ...string) *discoveryv1.EndpointSlice {
	s := &discoveryv1.EndpointSlice{
		ObjectMeta:  named(name, map[string]string{discoveryv1.LabelServiceName: service, discoveryv1.LabelManagedBy: manager}),
		AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Name: &port, Port: &number}},
	}
	for _, address := range addresses {
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{Addresses: []string{address}})
	}
	return s
}

func newRig(t *testing.T) *rig {
	testneed.Require(t, testneed.Assets())
	apiServer, err := controllertest.Start(controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = apiServer.Stop() })
	mgr, err := ctrl.NewManager(apiServer.Config, ctrl.Options{
		Scheme: controllertest.Scheme(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: ptr.To(true)},
	})
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{T: t, config: apiServer.Config, kube: apiServer.Client, recorder: events.NewFakeRecorder(100)}
	labels, err := tenantlabels.FromEnv(func(name string) string { return map[string]string{tenantlabels.FixedVariable: "team=platform"}[name] })
	if err != nil {
		t.Fatal(err)
	}
	controller := NewController(mgr.GetClient(), r.recorder, gatewayNamespace, labels)
	controller.pollInterval = 50 * time.Millisecond
	if err := controller.Register(mgr); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = mgr.Start(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })

	derived, ours := derivedName(namespace, "checkout"), map[string]string{api.LabelManagedBy: api.ManagedBy}
	r.imported = &mcs.ServiceImport{ObjectMeta: named("checkout", ours), Spec: mcs.ServiceImportSpec{
		Type: mcs.ClusterSetIP, Ports: []mcs.ServicePort{{Name: "http", Port: 80, Protocol: corev1.ProtocolTCP}, {Name: "dns", Port: 80, Protocol: corev1.ProtocolUDP}},
	}}
	r.gateways = slice(derived+"-ipv4", derived, api.ManagedBy, "http", 20001, "10.0.0.1", "10.0.0.2")
	udp := slice(derived+"-ipv4-udp", derived, api.ManagedBy, "dns", 20002, "10.0.0.1")
	for _, o := range []client.Object{r.gateways, udp, &corev1.Service{ObjectMeta: named(derived, ours), Spec: corev1.ServiceSpec{
		Ports: []corev1.ServicePort{{Name: "http", Port: 80}, {Name: "dns", Port: 80, Protocol: corev1.ProtocolUDP}},
	}}} {
		controllertest.Create(t, r.kube, o)
	}
	return r
}

func (r *rig) update(o client.Object) {
	r.Helper()
	if err := r.kube.Update(r.Context(), o); err != nil {
		r.Fatal(err)
	}
}

// awaitSlices waits until our slices of the Service web are as described.
func (r *rig) awaitSlices(want ...string) {
	r.Helper()
	controllertest.Await(r, fmt.Sprintf("the slices %q", want), func() bool {
		var list discoveryv1.EndpointSliceList
		if err := r.kube.List(r.Context(), &list, client.MatchingLabels{discoveryv1.LabelServiceName: "web", api.LabelManagedBy: api.ManagedBy}); err != nil {
			r.Fatal(err)
		}
		var got []string
		for _, s := range list.Items {
			text := fmt.Sprintf("%s=%d/%s", *s.Ports[0].Name, *s.Ports[0].Port, *s.Ports[0].Protocol)
			for _, e := range s.Endpoints {
				text += " " + e.Addresses[0]
				if c := e.Conditions; !*c.Ready && *c.Serving && *c.Terminating {
					text += "(standby)"
				}
			}
			got = append(got, text+s.Labels[mcs.LabelServiceName])
		}
		return slices.Equal(got, want)
	})
}

func (r *rig) awaitEvent(want string) {
	r.Helper()
	controllertest.Await(r, "the event "+want, func() bool { return len(r.recorder.Events) > 0 && strings.HasPrefix(<-r.recorder.Events, want) })
}

func TestABindingFollowsItsImportItsPodsAndItsAnnotation(t *testing.T) {
	r := newRig(t)
	web := &corev1.Service{ObjectMeta: named("web", nil), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "web", Port: 80}, {Name: "metrics", Port: 90}}}}
	web.Annotations = map[string]string{api.AnnotationImport: "checkout"}
	controllertest.Create(t, r.kube, web)
	r.awaitEvent("Warning ImportNotFound")
	controllertest.Create(t, r.kube, r.imported)
	r.awaitEvent("Warning PortMismatch not bound, because the import checkout does not carry the port 90/TCP")
	r.awaitSlices()

	web.Spec.Ports[1] = corev1.ServicePort{Name: "datagrams", Port: 80, Protocol: corev1.ProtocolUDP}
	r.update(web)
	r.awaitEvent("Normal Bound")
	r.awaitSlices("web=20001/TCP 10.0.0.1 10.0.0.2", "datagrams=20002/UDP 10.0.0.1")
	r.gateways.Endpoints = r.gateways.Endpoints[1:]
	r.update(r.gateways)
	r.awaitSlices("web=20001/TCP 10.0.0.2", "datagrams=20002/UDP 10.0.0.1")

	web.Spec.Ports[1].Port = 53
	r.update(web) // it would fail if the controller had written the Service
	r.awaitEvent("Warning PortMismatch only some ports are bound")
	r.awaitSlices("web=20001/TCP 10.0.0.2")

	pods := slice("web-pods", "web", "endpointslice-controller.k8s.io", "web", 8080, "10.1.0.1")
	controllertest.Create(t, r.kube, pods)
	web.Spec.Ports = web.Spec.Ports[:1]
	r.update(web)
	r.awaitEvent("Warning OtherEndpoints")
	web.Spec.Selector = map[string]string{"app": "web"}
	r.update(web)
	r.awaitEvent("Normal Bound calls go to the import checkout while no pod")
	r.awaitSlices("web=20001/TCP 10.0.0.2(standby)")
	pods.Endpoints[0].Conditions.Ready = ptr.To(false)
	r.update(pods)
	r.awaitSlices("web=20001/TCP 10.0.0.2")

	web.Annotations = nil
	r.update(web)
	r.awaitSlices()
	web.Annotations = map[string]string{api.AnnotationImport: "checkout"}
	r.update(web)
	r.awaitEvent("Normal Bound")
	r.awaitSlices("web=20001/TCP 10.0.0.2")
	controllertest.Delete(t, r.kube, r.imported)
	r.awaitEvent("Warning ImportNotFound")
	r.awaitSlices()
	if !controllertest.Exists(t, r.kube, pods) {
		t.Error("the slice of the Service's own pods is gone")
	}
}
