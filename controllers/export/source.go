package export

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/boundservice"
)

// bySource is the cache's index of ServiceExports by api.AnnotationEndpointsFrom.
const bySource = "endpointsFrom"

func sourceOf(export client.Object) []string {
	if name := export.GetAnnotations()[api.AnnotationEndpointsFrom]; name != "" {
		return []string{name}
	}
	return nil
}

// exportsOf are the exports that a Service's endpoints may serve: its own, and those that name it. They
// include that of the import to which it is bound, whose fence it may bypass.
func (c *Controller) exportsOf(ctx context.Context, service client.Object) []reconcile.Request {
	out := c.servedBy(ctx, client.ObjectKeyFromObject(service))
	if name := cmp.Or(service.GetAnnotations()[api.AnnotationImport], connectedDirectly(service)); name != "" {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: service.GetNamespace(), Name: name}})
	}
	return out
}

func (c *Controller) servedBy(ctx context.Context, service client.ObjectKey) []reconcile.Request {
	out := []reconcile.Request{{NamespacedName: service}}
	if name, cut := strings.CutSuffix(service.Name, boundservice.PodsSuffix); cut {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: service.Namespace, Name: name}})
	}
	var list mcs.ServiceExportList
	// It fails only when the cache is closed.
	_ = c.client.List(ctx, &list, client.InNamespace(service.Namespace), client.MatchingFields{bySource: service.Name}, client.UnsafeDisableDeepCopy)
	for i := range list.Items {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
	}
	return out
}

// source returns an exported Service as its endpoints have it, and their slices. With
// api.AnnotationEndpointsFrom that is the other Service, reduced to the exported ports. Our own slices
// are left out: they lead to gateways, and two clusters that fall back on each other would loop.
func (c *Controller) source(ctx context.Context, service *corev1.Service, annotations map[string]string, unsupported *findings) (*corev1.Service, []discoveryv1.EndpointSlice, error) {
	name, err := boundservice.SourceName(ctx, c.client, service, annotations)
	if err != nil {
		return nil, nil, err
	}
	if name != service.Name {
		other, fault, err := c.otherService(ctx, service, name)
		if fault != "" {
			unsupported.add(api.ReasonUnreachableEndpoints, fmt.Sprintf("annotation %s: %s", api.AnnotationEndpointsFrom, fault))
		}
		if other == nil {
			service = service.DeepCopy()
			service.Spec.Selector = nil
			return service, nil, err
		}
		service = other
	}
	var list discoveryv1.EndpointSliceList
	err = c.client.List(ctx, &list, client.InNamespace(service.Namespace), c.slicesOf(service.Name))
	_, bound := service.Annotations[api.AnnotationImport]
	own := slices.DeleteFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return s.Labels[discoveryv1.LabelManagedBy] == api.ManagedBy })
	if bound && len(service.Spec.Selector) == 0 && len(own) == 0 || boundservice.Guarded(service) {
		unsupported.add(api.ReasonUnreachableEndpoints, fmt.Sprintf("the Service %s is bound to an import and has no pods of its own: name the Service that has them in the annotation %s",
			service.Name, api.AnnotationEndpointsFrom))
	}
	return service, own, err
}

// otherService returns the Service of that name with those ports that the exported one has too; nil if it cannot serve.
func (c *Controller) otherService(ctx context.Context, exported *corev1.Service, name string) (other *corev1.Service, fault string, err error) {
	if len(validation.IsDNS1123Label(name)) > 0 {
		return nil, fmt.Sprintf("%q is no name of a Service, so the export has no endpoints: give one of this namespace", shorten(name)), nil
	}
	if headless(exported) {
		return nil, "a headless Service cannot take its pods from another, so the export has no endpoints: remove the annotation", nil
	}
	if other, err = c.service(ctx, client.ObjectKey{Namespace: exported.Namespace, Name: name}); err != nil {
		return nil, "", err
	}
	if other == nil || other.Spec.Type == corev1.ServiceTypeExternalName {
		return nil, fmt.Sprintf("there is no Service %s with endpoints, so the export has none: create it, or correct the name", name), nil
	}
	all := other.Spec.Ports
	other.Spec.Ports = nil
	for _, p := range exported.Spec.Ports {
		if i := slices.IndexFunc(all, func(q corev1.ServicePort) bool { return q.Port == p.Port && q.Protocol == p.Protocol }); i >= 0 {
			other.Spec.Ports = append(other.Spec.Ports, all[i])
		} else {
			fault = fmt.Sprintf("the Service %s has no port %d/%s, so that port has no endpoints: add it", name, p.Port, p.Protocol)
		}
	}
	return other, fault, nil
}
