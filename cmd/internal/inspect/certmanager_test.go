package inspect

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/preflight"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func TestAStoppedCertManagerIsReported(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server := must(controllertest.Start(controllertest.CertManager))
	t.Cleanup(func() { _ = server.Stop() })
	kube, config := server.Client, rest.CopyConfig(server.Config)
	controllertest.Create(t, kube, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}})
	controllertest.Apply(t, kube, "../../../config/rbac/role.yaml")
	controllertest.Apply(t, kube, "../../../config/rbac/binding.yaml")
	config.Impersonate.UserName = "system:serviceaccount:" + api.SystemNamespace + ":causeway-operator"
	want := func(status check.Status, cause string) {
		t.Helper()
		controllertest.Await(t, "the operator to find: "+cause, func() bool {
			why, err := preflight.CertManagerStopped(t.Context(), kubernetes.NewForConfigOrDie(config), time.Now())
			return err == nil && why == cause
		})
		wantResult(t, server, "cert-manager", status, cause)
	}
	wantResult(t, server, "cert-manager", check.OK, "whether it runs is not known")

	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "cert-manager-controller"}}
	lease.Spec.RenewTime = &metav1.MicroTime{Time: time.Now().Add(-2 * time.Minute)}
	controllertest.Create(t, kube, lease)
	want(check.Failed, "no controller holds Lease kube-system/cert-manager-controller")
	lease.Spec.LeaseDurationSeconds = new(int32(3600))
	if err := kube.Update(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	want(check.OK, "")

	for _, name := range []string{"cert-manager", "cert-manager-webhook"} {
		d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
		d.Spec.Template.Labels = map[string]string{"app": name}
		d.Spec.Selector = &metav1.LabelSelector{MatchLabels: d.Spec.Template.Labels}
		d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: "image"}}
		controllertest.Create(t, kube, d)
		stopped := "Deployment default/" + name + " has no ready pod"
		want(check.Failed, stopped)
		d.Status.Replicas = 1
		if err := kube.Status().Update(t.Context(), d); err != nil {
			t.Fatal(err)
		}
		want(check.Failed, stopped+"; if its pods are Pending, Causeway's may have preempted them: add capacity, or give cert-manager a PriorityClass of the value 1000000000")
		d.Spec.Template.Spec.PriorityClassName = "high"
		if err := kube.Update(t.Context(), d); err != nil {
			t.Fatal(err)
		}
		want(check.Failed, stopped)
		d.Status.ReadyReplicas = 1
		if err := kube.Status().Update(t.Context(), d); err != nil {
			t.Fatal(err)
		}
		want(check.OK, "")
	}
}
