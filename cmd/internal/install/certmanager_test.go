package install_test

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestInitSaysThatCertManagerWasPreempted(t *testing.T) {
	const cause = "Deployment default/cert-manager has no ready pod; if its pods are Pending, Causeway's may have preempted them"
	c := usable(t)
	c.reports(report{})
	labels := map[string]string{"app": "cert-manager"}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "cert-manager"}}
	d.Spec.Selector, d.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: labels}, labels
	d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: "image"}}
	c.create(d)
	d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation, Replicas: 1}
	c.must(c.kube.Status().Update(t.Context(), d))
	warns := func() bool {
		c.said = nil
		c.must(c.apply("dev", c.initWith(nil)))
		return slices.ContainsFunc(c.said, func(line string) bool { return strings.HasPrefix(line, "warning") && strings.Contains(line, cause) })
	}

	c.wantError(c.applyUntil("waiting for", c.initWith(nil)), "timed out", "cert-manager: "+cause)

	c.reports(report{ready: true})
	if !warns() {
		t.Errorf("a cluster became ready without cert-manager, and init said only %q", c.said)
	}
	d.Status.ReadyReplicas = 1
	c.must(c.kube.Status().Update(t.Context(), d))
	if warns() {
		t.Errorf("cert-manager runs, and init said %q", c.said)
	}
}
