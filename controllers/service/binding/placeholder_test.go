package binding

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// awaitPlaceholder waits until the gateways' namespace has a Service of this name, or has none.
func (r *rig) awaitPlaceholder(name string, want bool) *corev1.Service {
	r.Helper()
	service := &corev1.Service{Namespace: gatewayNamespace, Name: name}
	controllertest.Await(r, fmt.Sprintf("a placeholder %s: %t", name, want), func() bool { return controllertest.Exists(r, r.kube, service) == want })
	return service
}

func TestGKEFindsABoundServicesNameInTheGatewaysNamespace(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	web, _ := r.bindWeb()
	r.annotate(web, negStatus, `"{}"`)
	first := r.awaitPlaceholder("web", true)
	if spec := first.Spec; spec.ClusterIP != corev1.ClusterIPNone || len(spec.Selector)+len(spec.Ports) > 0 {
		t.Errorf("the placeholder could take calls: %+v", spec)
	}
	controllertest.Delete(t, r.kube, first)
	r.awaitPlaceholder("web", true)
	r.annotate(web, boundservice.AnnotationNameGateways, `"false"`)
	r.awaitPlaceholder("web", false)
	r.annotate(web, boundservice.AnnotationNameGateways, "null")
	shared := r.awaitPlaceholder("web", true)

	t.Log("Services of one name share a placeholder, which goes with the last one's import.")
	bind := func(namespace, name string) {
		controllertest.Create(t, r.kube, &corev1.Service{
			Namespace: namespace, Name: name, Annotations: map[string]string{api.AnnotationImport: "checkout", negStatus: "{}"},
			Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
		})
	}
	imported := r.imported.DeepCopy()
	imported.Namespace, imported.ResourceVersion = controllertest.Namespace(t, r.kube, "other"), ""
	controllertest.Create(t, r.kube, imported)
	users := &corev1.Service{Namespace: gatewayNamespace, Name: "users", Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	controllertest.Create(t, r.kube, users)
	for _, name := range []string{"web", "users", "causeway-console", "last"} {
		bind(imported.Namespace, name)
	}
	r.awaitPlaceholder("last", true)
	controllertest.Delete(t, r.kube, web)
	r.awaitSlices()
	if now := r.awaitPlaceholder("web", true); now.UID != shared.UID {
		t.Error("the placeholder was deleted while another Service needed it")
	}
	if controllertest.Exists(t, r.kube, &corev1.Service{Namespace: gatewayNamespace, Name: "causeway-console"}) {
		t.Error("a placeholder has taken a name of Causeway's")
	}
	controllertest.Delete(t, r.kube, imported)
	r.awaitPlaceholder("web", false)
	r.awaitPlaceholder("last", false)
	if !controllertest.Exists(t, r.kube, users) {
		t.Errorf("the user's Service %s is gone", client.ObjectKeyFromObject(users))
	}
}
