package serviceexport_test

import (
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/serviceexport"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
)

func TestExportReplacesTheHealthCheckAndABadOneChangesNothing(t *testing.T) {
	key := client.ObjectKey{Namespace: controllertest.Namespace(t, kube, "shop"), Name: "web"}
	name := metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}
	controllertest.Create(t, kube, &corev1.Service{ObjectMeta: name, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80}}}})
	export := &mcs.ServiceExport{ObjectMeta: name}
	_, err := serviceexport.Export(t.Context(), kube, key, federation.HealthCheckSettings{Protocol: "HTTP", Port: "admin"})
	if err == nil || !strings.Contains(err.Error(), `--health-check-port "admin" is no TCP port`) || controllertest.Exists(t, kube, export) {
		t.Fatalf("a check with an unknown port: %v", err)
	}

	export.Annotations = map[string]string{api.AnnotationHealthCheck: "GRPC", api.AnnotationHealthCheckService: "cart", api.AnnotationHTTP: api.HTTPPassthrough}
	controllertest.Create(t, kube, export)
	export.Status.Conditions = []metav1.Condition{ // no operator runs
		{Type: "Ready", Status: metav1.ConditionTrue, Reason: "Exported", LastTransitionTime: metav1.Now()},
		{
			Type: api.ConditionHealthCheckValid, Status: metav1.ConditionTrue, Reason: api.ReasonHealthCheckConfigured,
			Message: "HTTP GET /up every 1s on port 80", LastTransitionTime: metav1.Now(),
		},
	}
	if err := kube.Status().Update(t.Context(), export); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{api.AnnotationHealthCheck: "HTTP", api.AnnotationHealthCheckPath: "/up", api.AnnotationHTTP: api.HTTPPassthrough}
	for _, settings := range []federation.HealthCheckSettings{{Protocol: "http", Path: "/up"}, {}} {
		warnings, err := serviceexport.Export(t.Context(), kube, key, settings)
		got := &mcs.ServiceExport{ObjectMeta: name}
		if controllertest.Exists(t, kube, got); err != nil || warnings != nil || !maps.Equal(got.Annotations, want) {
			t.Errorf("%+v: annotations %v, warnings %q, %v", settings, got.Annotations, warnings, err)
		}
	}
}

func TestExportSuggestsTheCheckOfAKnownPort(t *testing.T) {
	name := metav1.ObjectMeta{Namespace: controllertest.Namespace(t, kube, "shop"), Name: "cache"}
	controllertest.Create(t, kube, &corev1.Service{ObjectMeta: name, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 6379}}}})
	export := &mcs.ServiceExport{ObjectMeta: name}
	controllertest.Create(t, kube, export)
	export.Status.Conditions = []metav1.Condition{{Type: "Ready", Status: metav1.ConditionTrue, Reason: "Exported", LastTransitionTime: metav1.Now()}}
	if err := kube.Status().Update(t.Context(), export); err != nil {
		t.Fatal(err)
	}
	warnings, err := serviceexport.Export(t.Context(), kube, client.ObjectKeyFromObject(export))
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "--health-check Redis --health-check-port 6379") {
		t.Errorf("%q, %v", warnings, err)
	}
}
