package export

import (
	"context"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// lastEndpoints is an engine that keeps what it was last told of port 80.
type lastEndpoints struct {
	*fake
	last atomic.Pointer[reconcile.PortEndpoints]
}

func (e *lastEndpoints) SetEndpoints(_ federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) {
	e.last.Store(new(ports[80]))
}

func TestTheEngineLearnsOfPodsOnTheHostsNetwork(t *testing.T) {
	s, err := controllertest.Start(controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Stop() }()
	mgr, err := ctrl.NewManager(s.Config, ctrl.Options{
		Scheme: controllertest.Scheme(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
	})
	e := &lastEndpoints{fake: newFake()}
	if err == nil {
		err = NewController(mgr.GetClient(), events.NewFakeRecorder(1), e, nil, nil).WatchEndpoints(mgr)
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- mgr.Start(ctx) }()
	defer func() { cancel(); <-done }()

	namespace, app := controllertest.Namespace(t, s.Client, "shop"), map[string]string{"app": "agent"}
	object := func(name string, labels map[string]string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: labels}
	}
	pod := func(name string, hostNetwork bool) *corev1.Pod {
		p := &corev1.Pod{ObjectMeta: object(name, app), Spec: corev1.PodSpec{HostNetwork: hostNetwork, Containers: []corev1.Container{{Name: "main", Image: "x"}}}}
		controllertest.Create(t, s.Client, p)
		return p
	}
	await := func(what string, hostNetwork bool) {
		controllertest.Await(t, what, func() bool {
			p := e.last.Load()
			return p != nil && len(p.Ready) == 2 && p.HostNetwork == hostNetwork
		})
	}
	pod("plain", false)
	controllertest.Create(t, s.Client, &corev1.Service{ObjectMeta: object("agent", nil), Spec: corev1.ServiceSpec{Selector: app, Ports: []corev1.ServicePort{tcp("http", 80)}}})
	controllertest.Create(t, s.Client, &mcs.ServiceExport{ObjectMeta: object("agent", nil)})
	controllertest.Create(t, s.Client, &discoveryv1.EndpointSlice{
		ObjectMeta: object("agent-1", map[string]string{discoveryv1.LabelServiceName: "agent"}), AddressType: discoveryv1.AddressTypeIPv4,
		Ports: []discoveryv1.EndpointPort{{Name: new("http"), Port: new(int32(8080))}},
		Endpoints: []discoveryv1.Endpoint{
			named("plain", at("10.0.0.1", discoveryv1.EndpointConditions{})), named("on-host", at("10.0.0.2", discoveryv1.EndpointConditions{})),
		},
	})
	await("endpoints with addresses of their own", false)
	onHost := pod("on-host", true)
	await("a pod that is seen after its endpoint", true)
	controllertest.Delete(t, s.Client, onHost)
	await("the pod's end", false)
}
