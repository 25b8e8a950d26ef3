package servicebind_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

const (
	selectNew = `{"spec":{"selector":{"old":null,"new":"true"}}}`
	selectOld = `{"spec":{"selector":{"new":null,"old":"true"}}}`
)

func (r *rig) editPods(patch string) {
	r.Helper()
	r.patch(&corev1.Service{ObjectMeta: r.meta("db-pods")}, patch)
}

func TestAnEditOfThePodsServiceHoldsDuringABypass(t *testing.T) {
	r := newSerialRig(t).boundAlways()
	before := r.service()
	r.stop()
	r.bypass()
	r.editPods(selectNew)
	r.must(startOperator())
	r.awaitCalls(newPod, newPod)

	r.editPods(`{"spec":{"ports":[{"port":5432,"targetPort":8080}]}}`)
	polltest.Await(t, "the target port", func() bool { return r.service().Spec.Ports[0].TargetPort.IntVal == 8080 })
	r.editPods(selectOld)
	r.awaitCalls(oldPod, oldPod+":8080")
	r.undo("all calls take the gateways")
	r.awaitCalls(gateway, oldPod+":8080")
	r.isAs(before)
}

func TestAnEditOfThePodsServiceHoldsBehindTheGuard(t *testing.T) {
	for _, bypassed := range []bool{false, true} {
		t.Run(fmt.Sprint("bypassed: ", bypassed), func(t *testing.T) {
			r := newExported(t).unrestricted()
			if bypassed {
				r.bind(always)
				r.bypass()
				r.fence()
			} else {
				r.fence()
				r.bind(always)
			}
			r.awaitCalls(gateway, oldPod)
			r.editPods(selectNew)
			r.awaitCalls(gateway, newPod)

			// Once the operator has copied this label, it has also compared the selectors.
			r.patch(r.service(), `{"metadata":{"labels":{"team":"shop"}}}`)
			pods := &corev1.Service{ObjectMeta: r.meta("db-pods")}
			polltest.Await(t, "the label", func() bool { return controllertest.Exists(t, kube, pods) && pods.Labels["team"] != "" })
			if pods.Spec.Selector["old"] != "" || r.local() != gateway {
				t.Errorf("db-pods selects %v, and callers reach %s", pods.Spec.Selector, r.local())
			}
		})
	}
}
