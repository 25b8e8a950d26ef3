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
	refuse := func(what string) error {
		return fmt.Errorf("%s sends a load balancer to its pods, and --always would leave that without targets: point the Ingress or Gateway at a Service of its own first", what)
	}
	if metav1.HasAnnotation(b.service.ObjectMeta, "cloud.google.com/neg-status") {
		return refuse("a network endpoint group")
	}
	for _, version := range []string{"elbv2.k8s.aws/v1beta1", "eks.amazonaws.com/v1"} {
		var list unstructured.UnstructuredList
		list.SetAPIVersion(version)
		list.SetKind("TargetGroupBindingList")
		// A namespace's admin may lack the right, and could bind before there was this check.
		if err := b.kube.List(ctx, &list, client.InNamespace(b.key.Namespace)); err != nil && !meta.IsNoMatchError(err) && !apierrors.IsForbidden(err) {
			return fmt.Errorf("its load balancers cannot be read: %w", err)
		}
		for _, binding := range list.Items {
			if name, _, _ := unstructured.NestedString(binding.Object, "spec", "serviceRef", "name"); name == b.key.Name {
				return refuse("the TargetGroupBinding " + binding.GetName())
			}
		}
	}
	return nil
}
