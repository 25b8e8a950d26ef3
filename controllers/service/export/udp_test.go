package export

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func sctp(name string, port int32) corev1.ServicePort {
	return corev1.ServicePort{Name: name, Port: port, Protocol: corev1.ProtocolSCTP}
}

// udpFake is a fake that is told of UDP endpoints too.
type udpFake struct {
	*fake
	udp map[uint16]reconcile.PortEndpoints
}

func (f *udpFake) SetUDPEndpoints(_ federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) {
	f.udp = ports
}

func TestTCPAndUDPPortsOfOneNumberHaveTheirOwnEndpoints(t *testing.T) {
	f := &udpFake{fake: newFake()}
	r := newRig(t, f)
	r.serve(ports(tcp("dns-tcp", 53), udp("dns", 53)))
	export, slice := r.meta(), r.meta()
	export.Annotations = map[string]string{api.AnnotationProxyProtocol: api.ProxyProtocolV2}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: r.name.Name}
	controllertest.Create(t, kube, &mcs.ServiceExport{ObjectMeta: export})
	controllertest.Create(t, kube, &discoveryv1.EndpointSlice{
		ObjectMeta: slice, AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.1.0.1"}}},
		Ports: []discoveryv1.EndpointPort{
			{Name: new("dns-tcp"), Port: new(int32(1053))},
			{Name: new("dns"), Port: new(int32(2053)), Protocol: new(corev1.ProtocolUDP)},
		},
	})
	r.reconcile()
	overTCP, overUDP := f.endpoints[r.name][53], f.udp[53]
	if d := cmp.Diff([][]string{{"10.1.0.1:1053"}, {"10.1.0.1:2053"}}, [][]string{overTCP.Ready, overUDP.Ready}); d != "" {
		t.Error(d)
	}
	if !overTCP.ProxyProtocol || overUDP.ProxyProtocol {
		t.Errorf("PROXY protocol: %t for TCP, %t for UDP", overTCP.ProxyProtocol, overUDP.ProxyProtocol)
	}
}

func TestServiceWithOnlyUDPPortsIsReady(t *testing.T) {
	f := newFake()
	f.view.Gateways = []reconcile.GatewayView{{Connected: true}}
	r := newRig(t, f)
	r.serve(ports(udp("dns", 53)))
	r.export()
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	r.want(api.ConditionProtocolsSupported, metav1.ConditionTrue, api.ReasonTCPAndUDP)
}

func TestUDPPortOfAHeadlessServiceIsReachableOnlyOnAFlatNetwork(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	spec := ports(tcp("dns-tcp", 53), udp("dns", 53))
	spec.ClusterIP = corev1.ClusterIPNone
	r.serve(spec)
	r.export()
	r.want(api.ConditionProtocolsSupported, metav1.ConditionFalse, api.ReasonUnsupportedProtocol, "53/UDP", "headless")
	f.view.FlatPodNetwork = true
	r.want(api.ConditionProtocolsSupported, metav1.ConditionTrue, api.ReasonTCPAndUDP)
}
