package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
)

// certManagerLease is cert-manager's default. A leader that hands over leaves a shorter duration in the Lease.
const certManagerLease = time.Minute

// +kubebuilder:rbac:groups=apps,resources=deployments,resourceNames=cert-manager;cert-manager-webhook,verbs=list
// +kubebuilder:rbac:groups=coordination.k8s.io,resources=leases,resourceNames=cert-manager-controller,verbs=list

// CertManagerStopped says why cert-manager renews no certificate; "" if it runs. It looks in all namespaces, at the
// Deployments, which tell at once, and at the leader's Lease, which has the same name in every installation.
// An error means that neither tells.
func CertManagerStopped(ctx context.Context, kube kubernetes.Interface, now time.Time) (string, error) {
	named := func(name string) metav1.ListOptions {
		return metav1.ListOptions{FieldSelector: "metadata.name=" + name, ResourceVersion: "0"}
	}
	runs := false
	for _, name := range []string{"cert-manager", "cert-manager-webhook"} {
		list, err := kube.AppsV1().Deployments("").List(ctx, named(name))
		if err != nil || len(list.Items) == 0 {
			continue // the Lease may still tell
		}
		if !slices.ContainsFunc(list.Items, func(d appsv1.Deployment) bool { return d.Status.ReadyReplicas > 0 }) {
			return notReady(&list.Items[0]), nil
		}
		runs = runs || name == "cert-manager"
	}
	held := func(l coordinationv1.Lease) bool {
		lasts := max(certManagerLease, time.Duration(ptr.Deref(l.Spec.LeaseDurationSeconds, 0))*time.Second)
		return l.Spec.RenewTime != nil && now.Sub(l.Spec.RenewTime.Time) < lasts
	}
	switch leases, err := kube.CoordinationV1().Leases("").List(ctx, named("cert-manager-controller")); {
	case err != nil && !runs:
		return "", fmt.Errorf("reading cert-manager's Lease: %w", err)
	case len(leases.Items) == 0 && !runs:
		return "", errors.New("no Deployment cert-manager and no Lease cert-manager-controller was found")
	case len(leases.Items) > 0 && !slices.ContainsFunc(leases.Items, held):
		return fmt.Sprintf("no controller holds Lease %s/%s", leases.Items[0].Namespace, leases.Items[0].Name), nil
	}
	return "", nil
}

// notReady describes a Deployment without a ready pod. If it has pods and no PriorityClass, Causeway may be the cause.
func notReady(d *appsv1.Deployment) string {
	why := fmt.Sprintf("Deployment %s/%s has no ready pod", d.Namespace, d.Name)
	if d.Status.Replicas > 0 && d.Spec.Template.Spec.PriorityClassName == "" {
		why += "; if its pods are Pending, Causeway's may have preempted them: add capacity, or give cert-manager a PriorityClass of the value 1000000000"
	}
	return why
}
