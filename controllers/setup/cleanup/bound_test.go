package cleanup

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

func TestAServiceThatNeedsTheGatewaysForItsOwnPodsRefusesAnUninstall(t *testing.T) {
	g := newGuarded(t)
	namespace := controllertest.Namespace(t, g.admin, "shop")
	annotated := func(key, value string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: namespace, Name: "web", Annotations: map[string]string{key: value}}
	}
	service := &corev1.Service{ObjectMeta: annotated(api.AnnotationImport, "web"), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	g.create(service)
	export := &mcs.ServiceExport{ObjectMeta: annotated(api.AnnotationEndpointsFrom, "web-pods")}
	g.create(export)
	g.refuses("causewayctl unbind " + namespace + "/web")

	// A guarded selector selects no pod, and an export that was made anew lacks the annotation.
	controllertest.Delete(t, g.admin, export)
	pods := &corev1.Service{ObjectMeta: annotated(boundservice.AnnotationPodsOf, "web"), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	pods.Name = "web-pods"
	g.create(pods)
	boundservice.Guard(service)
	if err := g.admin.Update(t.Context(), service); err != nil {
		t.Fatal(err)
	}
	g.refuses("causewayctl unbind " + namespace + "/web")
	service.Spec.Selector = map[string]string{"app": "web"}
	if err := g.admin.Update(t.Context(), service); err != nil {
		t.Fatal(err)
	}
	g.cleans(Config{Withdraw: time.Millisecond})
}
