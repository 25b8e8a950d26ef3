package upgrade

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// unnamedGateways finds the bound Services whose slices name the gateways' pods, and will no longer.
func unnamedGateways(ctx context.Context, kube client.Reader) (Changes, error) {
	var list discoveryv1.EndpointSliceList
	if err := kube.List(ctx, &list, client.HasLabels{api.AnnotationImport}); err != nil {
		return nil, fmt.Errorf("listing the EndpointSlices of bound Services: %w", err)
	}
	named := slices.DeleteFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return !boundservice.NamesGateways(s) })
	if len(named) == 0 {
		return nil, nil
	}
	// Without the right, a Service is listed although it may keep its names.
	bindings, err := boundservice.TargetGroupBindings(ctx, kube)
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	skip := map[client.ObjectKey]bool{}
	for _, b := range bindings {
		skip[b.Service] = skip[b.Service] || b.TargetsPods
	}
	var out Changes
	for i := range named {
		key := client.ObjectKey{Namespace: named[i].Namespace, Name: named[i].Labels[discoveryv1.LabelServiceName]}
		if skip[key] {
			continue
		}
		skip[key] = true
		var service corev1.Service
		if err := kube.Get(ctx, key, &service); apierrors.IsNotFound(err) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("reading the bound Service %s: %w", key, err)
		}
		if _, chosen := boundservice.NamesChosen(&service); chosen || boundservice.HasEndpointGroup(&service) {
			continue
		}
		out = append(out, Change{
			Object: "Service " + key.String(),
			Effect: "its EndpointSlices will no longer name the gateways' pods and nodes. Only a load balancer that targets pods needs them.",
			Remedy: fmt.Sprintf("to keep the names, run `kubectl --namespace %s annotate service %s %s=true`. If nothing needs them, give it the value false.",
				key.Namespace, key.Name, boundservice.AnnotationNameGateways),
		})
	}
	return out, nil
}
