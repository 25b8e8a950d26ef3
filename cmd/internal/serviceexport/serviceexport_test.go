package serviceexport_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/cmd/internal/serviceexport"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
)

var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

// No operator runs: the test writes its answers.
func TestExportTellsTheOperatorsAnswerAndUnexportUndoesIt(t *testing.T) {
	key := client.ObjectKey{Namespace: controllertest.Namespace(t, kube, "shop"), Name: "web"}
	name := metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}
	export := &mcs.ServiceExport{ObjectMeta: name}
	fails := func(ctx context.Context, says string) {
		t.Helper()
		if _, err := serviceexport.Export(ctx, kube, key, federation.HealthCheckSettings{}); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
	answer := func(ready metav1.ConditionStatus, reason string) {
		t.Helper()
		export.Status.Conditions = []metav1.Condition{
			{Type: "Ready", Status: ready, Reason: reason, LastTransitionTime: metav1.Now()},
			{Type: "Conflict", Status: metav1.ConditionTrue, Reason: "PortConflict", Message: "port 80", LastTransitionTime: metav1.Now()},
		}
		if err := kube.Status().Update(t.Context(), export); err != nil {
			t.Fatal(err)
		}
	}
	fails(t.Context(), "there is no Service")
	if controllertest.Exists(t, kube, export) {
		t.Fatal("a mistyped name was exported")
	}
	controllertest.Create(t, kube, &corev1.Service{ObjectMeta: name, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}})
	soon, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	fails(soon, "no operator has looked at it")
	controllertest.Exists(t, kube, export)
	answer(metav1.ConditionFalse, "TooManyPorts")
	fails(t.Context(), "TooManyPorts")
	answer(metav1.ConditionTrue, "Exported")
	warnings, err := serviceexport.Export(t.Context(), kube, key, federation.HealthCheckSettings{})
	if err != nil || len(warnings) != 2 || warnings[0] != "PortConflict: port 80" || !strings.Contains(warnings[1], "Set `appProtocol: http`") {
		t.Errorf("got %q, %v", warnings, err)
	}
	for _, want := range []bool{true, false} {
		if existed, _, err := serviceexport.Unexport(t.Context(), kube, key); err != nil || existed != want {
			t.Errorf("got %t, %v; want %t", existed, err, want)
		}
	}
}
