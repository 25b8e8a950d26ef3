package servicebind_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func (r *rig) derived() *corev1.Service {
	return &corev1.Service{ObjectMeta: r.meta(serviceimport.DerivedName(r.name))}
}

// warnsOfDirect wants the export and `check` to warn of direct connections, with that text in the remedy.
func (r *rig) warnsOfDirect(says string) {
	r.Helper()
	r.awaitBypasses(r.derived().Name)
	polltest.Eventually(r, time.Minute, func() string {
		if got := r.results("direct-connections"); len(got) != 1 || got[0].Status != check.Warning || !strings.Contains(got[0].Fix, says) {
			return fmt.Sprintf("check says %+v, want a warning with %q", got, says)
		}
		return ""
	})
}

func (r *rig) silentOnDirect() {
	r.Helper()
	if got := r.results("direct-connections"); len(got) > 0 {
		r.Errorf("check says %+v", got)
	}
}

func TestAFenceWarnsOfAFallbacksConnectionsUntilTheirPodsAreGone(t *testing.T) {
	r := newRig(t).boundAlways()
	r.gateways(false)
	r.awaitLocal(oldPod)
	r.replacePod() // the old one leaves the Service, and runs on
	r.awaitLocal(newPod)
	r.gateways(true)
	r.awaitLocal(gateway)
	r.silentOnDirect()

	r.must(kube.Delete(t.Context(), &corev1.Pod{ObjectMeta: r.meta("new")}, client.GracePeriodSeconds(0)))
	r.awaitCalls(gateway, "")
	r.fence()
	r.warnsOfDirect("are replaced: old.")

	old := &corev1.Pod{ObjectMeta: r.meta("old")}
	controllertest.Exists(t, kube, old)
	r.must(kube.Delete(t.Context(), old, client.GracePeriodSeconds(0)))
	controllertest.Create(t, kube, &corev1.Pod{ObjectMeta: r.meta("old"), Spec: old.Spec}) // as a StatefulSet does
	r.awaitBypasses()
	r.silentOnDirect()
}

func TestAFenceWarnsOfABypassesConnectionsUntilTheCallersAreRestarted(t *testing.T) {
	r := newSerialRig(t).boundAlways()
	r.stop()
	r.bypass()
	r.fence()
	r.must(startOperator())
	r.awaitLocal(gateway)
	r.undo()
	r.warnsOfDirect("annotate service " + r.derived().Name + " " + boundservice.AnnotationDirect + "-")

	r.callersRestarted()
	r.awaitBypasses()
	r.silentOnDirect()
}

func TestTheRecordOfDirectConnectionsIsBounded(t *testing.T) {
	r := newRig(t).boundAlways()
	many := &discoveryv1.EndpointSlice{ObjectMeta: r.meta("many"), AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Port: new(int32(port))}}}
	many.Labels = map[string]string{discoveryv1.LabelServiceName: "db-pods"}
	for i := range 100 {
		many.Endpoints = append(many.Endpoints, discoveryv1.Endpoint{
			Addresses: []string{fmt.Sprint("10.2.0.", i+1)}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: fmt.Sprint("db-", i)},
		})
	}
	controllertest.Create(t, kube, many)
	r.gateways(false)
	derived := r.derived()
	polltest.Await(t, "the mark for further pods", func() bool {
		return controllertest.Exists(t, kube, derived) && strings.Contains(derived.Annotations[boundservice.AnnotationDirect], "*")
	})
	if pods := strings.Count(derived.Annotations[boundservice.AnnotationDirect], "/"); pods != 64 {
		t.Errorf("%d pods are on record", pods)
	}
}

func TestAFenceWarnsOfConnectionsFromBeforeTheBinding(t *testing.T) {
	r := newRig(t).boundAlways()
	r.fence()
	r.warnsOfDirect("are replaced: old.")
	r.callersRestarted()
	r.awaitBypasses()
	r.silentOnDirect()
}

// callersRestarted says so, as `check` asks.
func (r *rig) callersRestarted() {
	r.Helper()
	r.patch(r.derived(), fmt.Sprintf(`{"metadata":{"annotations":{%q:null}}}`, boundservice.AnnotationDirect))
}
