package binding

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

const (
	// byEndpointGroup indexes the bound Services that have a network endpoint group by their name, across namespaces.
	byEndpointGroup = "binding.endpointgroup"
	// labelComponent has the value componentPlaceholder on the Services that keepPlaceholder creates.
	labelComponent, componentPlaceholder = "app.kubernetes.io/component", "neg-placeholder"
	// reservedPrefix begins the names of Causeway's own Services. A placeholder must not take one before an upgrade creates it.
	reservedPrefix = "causeway-"
)

func endpointGroupOf(o client.Object) []string {
	if service, ok := o.(*corev1.Service); ok && service.Annotations[api.AnnotationImport] != "" && boundservice.HasEndpointGroup(service) {
		return []string{service.Name}
	}
	return nil
}

// keepPlaceholder keeps an empty Service of this name in the gateways' namespace while GKE may take the gateways as endpoints of a bound
// Service of this name. It never touches another's Service.
//
// GKE's controller enters its degraded mode whenever a Service has only terminating endpoints, as it has from the end of the last local pod
// to our next write. In that mode it accepts a pod only if the pod's own namespace has a Service of the same name. It leaves the mode only when both
// modes give the same endpoints, so without a placeholder the group would stay empty.
func (c *Controller) keepPlaceholder(ctx context.Context, name string) error {
	if strings.HasPrefix(name, reservedPrefix) {
		return nil
	}
	needed, err := c.needsPlaceholder(ctx, name)
	if err != nil {
		return err
	}
	there, err := find[corev1.Service](ctx, c.client, c.gateways.Namespace, name)
	switch {
	case err != nil:
		return err
	case needed && there == nil:
		err = client.IgnoreAlreadyExists(c.client.Create(ctx, placeholder(c.gateways.Namespace, name)))
	case !needed && there != nil && there.Labels[labelComponent] == componentPlaceholder && there.Labels[api.LabelManagedBy] == api.ManagedBy:
		err = client.IgnoreNotFound(c.client.Delete(ctx, there, client.Preconditions{UID: &there.UID}))
	}
	if err != nil {
		return fmt.Errorf("writing the placeholder Service %s/%s for GKE's load balancer: %w", c.gateways.Namespace, name, err)
	}
	return nil
}

func (c *Controller) needsPlaceholder(ctx context.Context, name string) (bool, error) {
	var list corev1.ServiceList
	if err := c.client.List(ctx, &list, client.MatchingFields{byEndpointGroup: name}, client.UnsafeDisableDeepCopy); err != nil {
		return false, err
	}
	for i := range list.Items {
		// An uninstall deletes the imports first, so no placeholder comes back.
		imported, err := c.importOf(ctx, &list.Items[i])
		if err != nil {
			return false, err
		}
		if names, err := c.namesGateways(ctx, &list.Items[i], nil); err != nil || names && imported != nil {
			return names, err
		}
	}
	return false, nil
}

// placeholder has no address, no port and no endpoint, and so no DNS record.
func placeholder(namespace, name string) *corev1.Service {
	return &corev1.Service{
		Namespace: namespace, Name: name,
		Labels:      map[string]string{api.LabelManagedBy: api.ManagedBy, labelComponent: componentPlaceholder},
		Annotations: map[string]string{"kubernetes.io/description": "Lets GKE's load balancer fall back to the gateways for a bound Service of the same name."},
		Spec:        corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone},
	}
}
