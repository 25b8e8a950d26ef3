package binding

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// localPods returns slices with this cluster's pods for a Service that would otherwise lead only to gateways that are
// gone. It returns none if a rule needs the gateways, no export counts, or no pod is ready.
func (c *Controller) localPods(ctx context.Context, service *corev1.Service, imported *mcs.ServiceImport) ([]discoveryv1.EndpointSlice, error) {
	if !boundservice.NoGateway(imported) || boundservice.SelectsPods(service) {
		return nil, nil
	}
	source, export, err := c.localSource(ctx, service.Namespace, imported.Name)
	if source == nil || source.Name == service.Name || !boundservice.ExportCounts(export) || len(boundservice.Needs(imported, export)) > 0 {
		return nil, err
	}
	if len(export.Status.Conditions) == 0 { // controllers/service/export is about to judge it
		return nil, nil
	}
	list, err := c.slicesOf(ctx, client.ObjectKeyFromObject(source))
	if pods := podCopies(service, source, list); anyReady(pods) {
		return pods, err
	}
	return nil, err
}

// localSource returns the Service that has this cluster's pods of an import, and this cluster's export. Either may be nil.
func (c *Controller) localSource(ctx context.Context, namespace, imported string) (*corev1.Service, *mcs.ServiceExport, error) {
	export, exportErr := find[mcs.ServiceExport](ctx, c.client, namespace, imported)
	holder, holderErr := find[corev1.Service](ctx, c.client, namespace, imported+boundservice.PodsSuffix)
	name := boundservice.LocalSource(imported, export, holder)
	if err := errors.Join(exportErr, holderErr); err != nil || name == "" {
		return nil, nil, err
	}
	source, err := find[corev1.Service](ctx, c.client, namespace, name)
	return source, export, err
}

// podCopies are the slices of source, rewritten for a bound Service.
func podCopies(service, source *corev1.Service, list []discoveryv1.EndpointSlice) (out []discoveryv1.EndpointSlice) {
	for i := range list {
		from := &list[i]
		ports := portsOf(service, source, from)
		if len(ports) == 0 || boundservice.Ours(from) || !slices.Contains(service.Spec.IPFamilies, corev1.IPFamily(from.AddressType)) {
			continue
		}
		slice := emptySlice(service, fmt.Sprintf("-pods-%.5x", sha256.Sum256([]byte(from.Name))), from.AddressType, ports)
		slice.Labels[boundservice.LabelLocalPods], slice.Endpoints = "true", from.DeepCopy().Endpoints
		out = append(out, slice)
	}
	return out
}

// pastGateways are the bound Services that may lead straight to the pods of source, in a fallback or a bypass.
func (c *Controller) pastGateways(ctx context.Context, source client.ObjectKey) (out []corev1.Service) {
	var exports mcs.ServiceExportList
	// Reads fail only when the cache is closed.
	_ = c.client.List(ctx, &exports, client.InNamespace(source.Namespace), client.MatchingFields{bySource: source.Name}, client.UnsafeDisableDeepCopy)
	names := slices.Compact([]string{source.Name, strings.TrimSuffix(source.Name, boundservice.PodsSuffix)})
	for i := range exports.Items {
		names = append(names, exports.Items[i].Name)
	}
	for _, name := range names {
		imported, _ := find[mcs.ServiceImport](ctx, c.client, source.Namespace, name)
		for _, bound := range c.boundTo(ctx, source.Namespace, derivedName(source.Namespace, name)) {
			if boundservice.NoGateway(imported) || metav1.HasAnnotation(bound.ObjectMeta, boundservice.AnnotationBorrowed) {
				out = append(out, bound)
			}
		}
	}
	return out
}

func sourceOf(export client.Object) []string {
	return []string{export.GetAnnotations()[api.AnnotationEndpointsFrom]}
}

// find returns nil if there is no such object.
func find[T any, P interface {
	*T
	client.Object
}](ctx context.Context, reader client.Reader, namespace, name string) (P, error) {
	o := P(new(T))
	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, o); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	return o, nil
}
