package export

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var checkout = federation.ServiceName{Namespace: "shop", Name: "checkout"}

func TestTCPPortsAreKeptApartFromTheOthers(t *testing.T) {
	service := &corev1.Service{Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{
		{Name: "dns", Port: 53, Protocol: corev1.ProtocolUDP}, {Name: "http", Port: 80, Protocol: corev1.ProtocolTCP}, {Name: "plain", Port: 70},
	}}}
	ports, others := splitPorts(service)
	if len(ports) != 2 || ports[0].Port != 70 || ports[1].Port != 80 {
		t.Errorf("exported: %+v", ports)
	}
	if got := portText(others); got != "[dns=53/UDP]" {
		t.Errorf("others: %s", got)
	}
}

func TestServiceThatCannotBeExportedSaysWhatToDo(t *testing.T) {
	if _, message := invalid(checkout, nil); !strings.Contains(message, "create it") {
		t.Errorf("no Service: %q", message)
	}
	external := &corev1.Service{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName}}
	if _, message := invalid(checkout, external); !strings.Contains(message, "use ClusterIP") {
		t.Errorf("ExternalName: %q", message)
	}
	if reason, _ := invalid(checkout, &corev1.Service{}); reason != "" {
		t.Errorf("a good Service: %s", reason)
	}
}

func TestExportsWithOtherPortsNameEachOther(t *testing.T) {
	export := func(c federation.ClusterName, order uint64, port uint16) federation.Export {
		return federation.Export{Cluster: c, Service: checkout, Order: order, Ports: []federation.ExportedPort{{Port: port, Protocol: federation.TCP}}}
	}
	first, later := export("us-east", 1, 80), export("us-west", 2, 81)
	view := &reconcile.View{Exports: map[federation.ServiceName][]federation.Export{checkout: {first, later}}}
	var loser, winner []metav1.Condition
	conflicts(&loser, view, later, 1)
	conflicts(&winner, view, first, 1)
	if c := meta.FindStatusCondition(loser, conflict); c == nil || c.Status != metav1.ConditionTrue || !strings.Contains(c.Message, `"us-east"`) {
		t.Errorf("the loser says %+v", c)
	}
	if c := meta.FindStatusCondition(winner, conflict); c == nil || c.Status != metav1.ConditionTrue || !strings.Contains(c.Message, `"us-west"`) {
		t.Errorf("the winner says %+v", c)
	}
}

func TestPassthroughTakesThePromiseOfHTTPAway(t *testing.T) {
	ports := unread([]federation.ExportedPort{{Port: 80, AppProtocol: "http"}, {Port: 81}})
	if ports[0] != (federation.ExportedPort{Port: 80}) || ports[1].Port != 81 {
		t.Errorf("exported: %+v", ports)
	}
}

func TestLabelsTravelWithAnExportUpToTheirBound(t *testing.T) {
	x := &mcs.ServiceExport{}
	if got := labels(x); got != nil {
		t.Errorf("of none: %v", got)
	}
	x.Labels = map[string]string{"z": "last"}
	for i := range federation.MaxExportLabels {
		x.Labels[fmt.Sprintf("a%02d", i)] = "1"
	}
	if got := labels(x); len(got) != federation.MaxExportLabels || got["a00"] != "1" || got["z"] != "" {
		t.Errorf("%v", got)
	}
	if same(federation.Export{}, federation.Export{Labels: labels(x)}) {
		t.Error("other labels are not published")
	}
}
