package servicebind

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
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
	if boundservice.HasEndpointGroup(b.service) {
		return "a network endpoint group", nil
	}
	bindings, err := boundservice.TargetGroupBindings(ctx, b.kube, client.InNamespace(b.key.Namespace))
	for _, binding := range bindings {
		if binding.Service == b.key {
			return "the TargetGroupBinding " + binding.Name, nil
		}
	}
	// A namespace's admin may lack the right, and could bind before there was this check.
	if err != nil && !apierrors.IsForbidden(err) {
		return "", fmt.Errorf("its load balancers cannot be read: %w", err)
	}
	return "", nil
}
