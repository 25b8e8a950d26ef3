package serviceimport

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
)

// newUDPRig imports 80/TCP and 80/UDP through two gateways that carry UDP.
func newUDPRig(t *testing.T) *rig {
	t.Helper()
	r := newRig(t)
	r.oldest().OtherPorts = []federation.ExportedPort{{Name: "udp", Port: 80, Protocol: federation.UDP}}
	r.gateways("10.0.0.1", "10.0.0.2")
	return r
}

func (r *rig) udpPort() federation.ServicePort {
	return federation.ServicePort{Service: r.name, Port: 80, Protocol: federation.UDP}
}

// sliceNamed is the derived Service's slice with that suffix, or nil.
func (r *rig) sliceNamed(suffix string) *discoveryv1.EndpointSlice {
	r.t.Helper()
	slice := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: r.name.Namespace, Name: DerivedName(r.name) + suffix}}
	if !controllertest.Exists(r.t, kube, slice) {
		return nil
	}
	return slice
}

const both = "10.0.0.1 10.0.0.2"

// wantUDPGateways reconciles and checks the endpoints for UDP, and that TCP has both gateways.
func (r *rig) wantUDPGateways(udp string) {
	r.t.Helper()
	r.reconcile()
	for suffix, want := range map[string]string{"-ipv4": both, "-ipv4-udp": udp} {
		var got string
		if slice := r.sliceNamed(suffix); slice != nil {
			got = strings.Join(addressesOf([]discoveryv1.EndpointSlice{*slice}), " ")
		}
		if got != want {
			r.t.Errorf("slice %s has %q, want %q", suffix, got, want)
		}
	}
}

func TestUDPPortHasItsOwnEgressPortAndSlice(t *testing.T) {
	r := newUDPRig(t)
	r.want(metav1.ConditionTrue, ready)
	if got := r.get().Annotations[api.AnnotationEgressPorts]; got != "80=20000,80/UDP=20001" {
		t.Errorf("the annotation is %q", got)
	}
	if c := meta.FindStatusCondition(r.get().Status.Conditions, api.ConditionProtocolsSupported); c != nil {
		t.Errorf("every port is carried, and it says %+v", c)
	}
	want := []discoveryv1.EndpointPort{{Name: new("udp"), Protocol: new(corev1.ProtocolUDP), Port: new(int32(20001))}}
	if d := cmp.Diff(want, r.sliceNamed("-ipv4-udp").Ports); d != "" {
		t.Error(d)
	}
	told := maps.Clone(r.fake.ports)
	r.restart()
	if err := r.seed(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(told, r.fake.ports) || told[r.udpPort()].Port != 20001 || r.told() != 20000 {
		t.Errorf("the engine was told %v, and after a restart %v", told, r.fake.ports)
	}

	r.oldest().OtherPorts = nil
	r.reconcile()
	if _, still := r.fake.ports[r.udpPort()]; still || r.sliceNamed("-ipv4-udp") != nil {
		t.Errorf("the port is gone, but not its slice or its egress port: %v", r.fake.ports)
	}
}

func TestUDPGoesOnlyToGatewaysThatCarryItAndNeverAffectsTCP(t *testing.T) {
	r := newUDPRig(t)
	r.wantUDPGateways(both)
	r.fake.view.Gateways[0].FailedPorts = map[federation.ServicePort]string{r.udpPort(): "address already in use"}
	r.wantUDPGateways("10.0.0.2")
	r.want(metav1.ConditionFalse, api.ReasonEgressPortUnavailable, "port 80/UDP")
	r.fake.view.Gateways[0].FailedPorts = nil
	r.wantUDPGateways("10.0.0.1 10.0.0.2")
}

func TestImportWithOnlyUDPPortsIsReady(t *testing.T) {
	r := newUDPRig(t)
	r.oldest().Ports = nil
	r.want(metav1.ConditionTrue, ready)
}

func TestTheAnnotationHasTCPAndUDPPorts(t *testing.T) {
	want := allotted{tcp: map[uint16]uint16{53: 20000, 80: 20002}, udp: map[uint16]uint16{53: 20001, 514: 20003}}
	if got := want.annotation(); got != "53=20000,80=20002,53/UDP=20001,514/UDP=20003" {
		t.Errorf("it is written as %q", got)
	}
	for _, one := range []allotted{want, {tcp: want.tcp}, {udp: want.udp}, {}} {
		got, err := parseAllotted(one.annotation())
		if err != nil || !maps.Equal(got.tcp, one.tcp) || !maps.Equal(got.udp, one.udp) {
			t.Errorf("%q is read as %v, %v", one.annotation(), got, err)
		}
	}
	for _, text := range []string{"53/UDP=80", "0/UDP=20000", "/UDP=", "53/SCTP=20000"} {
		if got, err := parseAllotted(text); err == nil || len(got.tcp)+len(got.udp) > 0 {
			t.Errorf("%q is read as %v, %v", text, got, err)
		}
	}
}
