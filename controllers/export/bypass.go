package export

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/boundservice"
	"github.com/causeway-mesh/causeway/federation"
)

// bypasses are the Services that stand for an export and lead callers past the gateways, and so past its fence.
type bypasses struct {
	// bound are bound to its import, and sorted. The derived Service is among them while it has boundservice.AnnotationDirect.
	bound []string
	// unbound is the exported Service itself.
	unbound bool
}

// findBypasses finds none for a service without an active cluster, manual failback, a list near or a drill of its local callers. service may be nil.
func (c *Controller) findBypasses(ctx context.Context, name federation.ServiceName, service *corev1.Service) (bypasses, error) {
	var out bypasses
	view := c.engine.View()
	drilled := slices.ContainsFunc(view.Drills, func(d federation.Drill) bool { return d.DrillSpec.LocalCallers && d.DrillSpec.Target.Service == name })
	guarded := view.Fences[name].IsSet() || drilled
	if service == nil || headless(service) || !guarded && !view.HasManualFailback(name) && !view.Follows(name) { // a headless Service cannot be bound
		return out, nil
	}
	var services corev1.ServiceList
	if err := c.client.List(ctx, &services, client.InNamespace(name.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return out, err
	}
	for i := range services.Items {
		s := &services.Items[i]
		if view.Fences[name].IsSet() && connectedDirectly(s) == name.Name {
			out.bound = append(out.bound, s.Name)
		}
		bound := s.Annotations[api.AnnotationImport] == name.Name
		if !bound && (s.Name != name.Name || !guarded) {
			continue
		}
		var own discoveryv1.EndpointSliceList
		if err := c.client.List(ctx, &own, client.InNamespace(s.Namespace), c.slicesOf(s.Name), client.UnsafeDisableDeepCopy); err != nil {
			return out, err
		}
		switch leaks := boundservice.SelectsPods(s) || boundservice.Bypass(own.Items) != ""; {
		case leaks && bound:
			out.bound = append(out.bound, s.Name)
		case leaks:
			out.unbound = true
		}
	}
	slices.Sort(out.bound)
	out.bound = out.bound[:min(len(out.bound), federation.MaxBypasses)]
	return out, nil
}

// connectedDirectly names the import of a derived Service that has boundservice.AnnotationDirect; "" for any other Service.
func connectedDirectly(service client.Object) string {
	if service.GetAnnotations()[boundservice.AnnotationDirect] == "" {
		return ""
	}
	return service.GetLabels()[mcs.LabelServiceName]
}
