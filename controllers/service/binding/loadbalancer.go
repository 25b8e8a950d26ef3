package binding

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// gatewayService is the gateways' headless Service, whose EndpointSlices name their pods and nodes.
const gatewayService = "causeway-gateway"

// nameGateways gives the gateways in want their pods and nodes, without which the controllers of AWS's and Google's
// load balancers skip them. A gateway that Kubernetes no longer lists keeps what it has in have, so that its end costs no further write.
func (c *Controller) nameGateways(ctx context.Context, service *corev1.Service, have, want []discoveryv1.EndpointSlice) error {
	if names, err := c.namesGateways(ctx, service, have); !names || c.gateways.Name == "" {
		return err
	}
	listed, err := c.slicesOf(ctx, c.gateways)
	written, pods := byAddress(have), byAddress(listed)
	for n := range want {
		for i := range want[n].Endpoints {
			e := &want[n].Endpoints[i]
			pod, isListed := pods[e.Addresses[0]]
			if !isListed {
				pod = written[e.Addresses[0]]
			}
			// With Local, a gateway would make its node pass the load balancer's health check, and get outside
			// clients that its NetworkPolicy drops.
			if e.TargetRef = pod.TargetRef.DeepCopy(); pod.NodeName != nil && service.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal {
				e.NodeName = new(*pod.NodeName)
			}
		}
		holdBackUnnamed(&want[n], written)
	}
	return err
}

// byAddress prefers an endpoint that does not terminate: a new pod may have the address of an old one.
func byAddress(list []discoveryv1.EndpointSlice) map[string]discoveryv1.Endpoint {
	out := map[string]discoveryv1.Endpoint{}
	for i := range list {
		for _, e := range list[i].Endpoints {
			for _, address := range e.Addresses {
				if _, taken := out[address]; !taken || !ptr.Deref(e.Conditions.Terminating, false) {
					out[address] = e
				}
			}
		}
	}
	return out
}

// holdBackUnnamed leaves out a new gateway whose pod Kubernetes has yet to list, as long as a named one takes the calls.
// Its name would cost a second write, and Google's controller distrusts all slices of a Service for one unnamed endpoint.
func holdBackUnnamed(slice *discoveryv1.EndpointSlice, written map[string]discoveryv1.Endpoint) {
	standby := !anyReady([]discoveryv1.EndpointSlice{*slice})
	if slices.ContainsFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool {
		return e.TargetRef != nil && (*e.Conditions.Ready || standby && *e.Conditions.Serving)
	}) {
		slice.Endpoints = slices.DeleteFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool {
			_, there := written[e.Addresses[0]]
			return e.TargetRef == nil && !there
		})
	}
}

// namesGateways is true where the annotation or a load balancer asks for names, because they harm the callers in a mesh. istiod drops
// an endpoint whose pod is outside its discovery selectors. In ambient mode it also ignores a named endpoint's conditions, and takes its port
// from the Service. In Istio's namespaces only the annotation counts, therefore.
//
// Until the TargetGroupBindings have been read, a Service keeps the names in have: a new leader must not empty a target group.
func (c *Controller) namesGateways(ctx context.Context, service *corev1.Service, have []discoveryv1.EndpointSlice) (bool, error) {
	if names, chosen := boundservice.NamesChosen(service); chosen {
		return names, nil
	}
	needed := slices.ContainsFunc(have, boundservice.NamesGateways)
	if targeted := c.targeted.Load(); targeted != nil {
		needed = targeted.Has(client.ObjectKeyFromObject(service))
	}
	if !needed && !boundservice.HasEndpointGroup(service) {
		return false, nil
	}
	namespace, err := find[corev1.Namespace](ctx, c.client, "", service.Namespace)
	if namespace == nil {
		return false, err
	}
	labels := namespace.Labels
	return labels["istio-injection"] != "enabled" && labels["istio.io/rev"] == "" && labels["istio.io/dataplane-mode"] != "ambient", nil
}

// boundIn are the bound Services of a namespace; "" is all namespaces.
func (c *Controller) boundIn(ctx context.Context, namespace string) (out []reconcile.Request) {
	var list corev1.ServiceList
	_ = c.client.List(ctx, &list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy) // it fails only when the cache is closed
	for i := range list.Items {
		if _, bound := list.Items[i].Annotations[api.AnnotationImport]; bound {
			out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
		}
	}
	return out
}

// targetGroupsInterval is the pause between two lists of the TargetGroupBindings, and the timeout of one.
const targetGroupsInterval = 30 * time.Second

// +kubebuilder:rbac:groups=elbv2.k8s.aws;eks.amazonaws.com,resources=targetgroupbindings,verbs=list

// pollTargetGroups keeps c.targeted current until ctx ends. It polls because an informer fails without the CRD, which may
// come and go. It asks nothing of the API server while no Service is bound.
func (c *Controller) pollTargetGroups(ctx context.Context) error {
	logged := ""
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if len(c.boundIn(ctx, "")) == 0 {
			c.targeted.Store(nil)
			return
		}
		err := c.readTargetGroups(ctx)
		if err == nil {
			logged = ""
		} else if ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			log.FromContext(ctx).Error(err, "changes to TargetGroupBindings have no effect on bound Services. If a right is missing, upgrade the chart, or apply config/rbac")
		}
	}, c.pollInterval)
	return nil
}

// readTargetGroups lists the TargetGroupBindings once, and has all bound Services reconciled if that changes c.targeted.
func (c *Controller) readTargetGroups(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, targetGroupsInterval)
	defer cancel()
	bindings, err := boundservice.TargetGroupBindings(ctx, c.reader)
	if err != nil {
		return err
	}
	next := sets.New[client.ObjectKey]()
	for _, b := range bindings {
		if b.TargetsPods {
			next.Insert(b.Service)
		}
	}
	if last := c.targeted.Swap(&next); last == nil || !last.Equal(next) {
		select {
		case c.targetsChanged <- event.GenericEvent{Object: &corev1.Service{}}:
		default:
		}
	}
	return nil
}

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
