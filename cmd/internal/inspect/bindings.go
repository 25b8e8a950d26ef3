package inspect

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// slicesByService has the EndpointSlices of all namespaces.
type slicesByService map[types.NamespacedName][]discoveryv1.EndpointSlice

func (c *Cluster) endpointSlices(ctx context.Context) (slicesByService, error) {
	all, err := c.kube.DiscoveryV1().EndpointSlices(corev1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	out := slicesByService{}
	for _, slice := range all.Items {
		service := types.NamespacedName{Namespace: slice.Namespace, Name: slice.Labels[discoveryv1.LabelServiceName]}
		out[service] = append(out[service], slice)
	}
	return out, nil
}

// bindings reads the bound Services of all namespaces, and those that may need a binding, with one list of each
// kind however many there are. direct is check.Facts.Direct.
func (c *Cluster) bindings(ctx context.Context, readSlices func() (slicesByService, error)) (out []check.Binding, direct []*corev1.Service, err error) {
	services, err := c.kube.CoreV1().Services(corev1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, nil, err
	}
	imports, err := list[mcs.ServiceImport](ctx, c.objects.Resource(mcs.SchemeGroupVersion.WithResource("serviceimports")))
	if err != nil {
		return nil, nil, err
	}
	importOf, serviceOf := map[types.NamespacedName]*mcs.ServiceImport{}, map[types.NamespacedName]*corev1.Service{}
	for i := range imports {
		importOf[types.NamespacedName{Namespace: imports[i].Namespace, Name: imports[i].Name}] = &imports[i]
	}
	for i := range services.Items {
		serviceOf[types.NamespacedName{Namespace: services.Items[i].Namespace, Name: services.Items[i].Name}] = &services.Items[i]
	}
	for i := range services.Items {
		s := &services.Items[i]
		named := func(name string) types.NamespacedName {
			return types.NamespacedName{Namespace: s.Namespace, Name: name}
		}
		if s.Annotations[boundservice.AnnotationDirect] != "" && boundservice.Fenced(importOf[named(s.Labels[mcs.LabelServiceName])]) {
			direct = append(direct, s)
		}
		name, bound := s.Annotations[api.AnnotationImport]
		if !bound {
			name = s.Name
		}
		b := check.Binding{Service: s, Import: importOf[named(name)], Moved: boundservice.HoldsSelector(serviceOf[named(s.Name+boundservice.PodsSuffix)], s.Name)}
		if !bound && !b.Moved && !boundservice.Fenced(b.Import) {
			continue
		}
		all, err := readSlices()
		if err != nil {
			return nil, nil, err
		}
		b.Slices = all[named(s.Name)]
		// A Service that merely falls back needs no remedy, and there may be thousands.
		if boundservice.Bypass(b.Slices) != "" && (!boundservice.SelectsPods(s) || boundservice.Fenced(b.Import)) {
			// Without them the remedy is `bind`, which reads them itself before it changes anything.
			b.Endpoints, _ = get[metav1.PartialObjectMetadata](ctx, c.objects.Resource(corev1.SchemeGroupVersion.WithResource("endpoints")).Namespace(s.Namespace), s.Name)
		}
		out = append(out, b)
	}
	return out, direct, nil
}
