package binding

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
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
