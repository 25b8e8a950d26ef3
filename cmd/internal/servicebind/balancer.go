package servicebind

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// refuseBalancer refuses a Service from whose endpoints a cloud's load balancer takes pods as its targets.
func (b binder) refuseBalancer(ctx context.Context) error {
	what, err := b.balancer(ctx)
	if what == "" {
		return err
	}
	return fmt.Errorf("%s sends a load balancer to its pods, and --always would leave that without targets: point the Ingress or Gateway at a Service of its own first", what)
}

// balancerNote says what such a load balancer needs to fall back; "" without one.
func (b binder) balancerNote(ctx context.Context) string {
	what, _ := b.balancer(ctx) // the binding is in force either way
	if what == "" {
		return ""
	}
	return fmt.Sprintf(".\nWarning: %s sends a load balancer to its pods. That falls back only once firewalls and networkPolicy.clientFrom admit it "+
		"to the gateways' ports 20000 to 29999: see docs/reference/names.md#load-balancers-that-target-pods", what)
}

// balancer names what makes a cloud's load balancer take the Service's pods as its targets; "" if nothing does.
func (b binder) balancer(ctx context.Context) (string, error) {
	if metav1.HasAnnotation(b.service.ObjectMeta, "cloud.google.com/neg-status") {
		return "a network endpoint group", nil
	}
	for _, version := range []string{"elbv2.k8s.aws/v1beta1", "eks.amazonaws.com/v1"} {
		var list unstructured.UnstructuredList
		list.SetAPIVersion(version)
		list.SetKind("TargetGroupBindingList")
		// A namespace's admin may lack the right, and could bind before there was this check.
		if err := b.kube.List(ctx, &list, client.InNamespace(b.key.Namespace)); err != nil && !meta.IsNoMatchError(err) && !apierrors.IsForbidden(err) {
			return "", fmt.Errorf("its load balancers cannot be read: %w", err)
		}
		for _, binding := range list.Items {
			if name, _, _ := unstructured.NestedString(binding.Object, "spec", "serviceRef", "name"); name == b.key.Name {
				return "the TargetGroupBinding " + binding.GetName(), nil
			}
		}
	}
	return "", nil
}
