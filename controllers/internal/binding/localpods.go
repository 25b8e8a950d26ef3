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
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/boundservice"
)

// localPods returns slices with this cluster's pods for a Service that would otherwise lead only to gateways that are
// gone. It returns none if a rule needs the gateways, or no pod is ready.
func (c *Controller) localPods(ctx context.Context, service *corev1.Service, imported *mcs.ServiceImport) ([]discoveryv1.EndpointSlice, error) {
	if !boundservice.NoGateway(imported) || boundservice.SelectsPods(service) {
		return nil, nil
	}
	export, exportErr := find[mcs.ServiceExport](ctx, c.client, service.Namespace, imported.Name)
	holder, holderErr := find[corev1.Service](ctx, c.client, service.Namespace, imported.Name+boundservice.PodsSuffix)
	name := boundservice.LocalSource(imported.Name, export, holder)
	if err := errors.Join(exportErr, holderErr); err != nil || name == "" || name == service.Name || len(boundservice.Needs(imported, export)) > 0 {
		return nil, err
	}
	source, err := find[corev1.Service](ctx, c.client, service.Namespace, name)
	if source == nil {
		return nil, err
	}
	list, err := c.slicesOf(ctx, client.ObjectKeyFromObject(source))
	if pods := podCopies(service, source, list); anyReady(pods) {
		return pods, err
	}
	return nil, err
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

// withoutGateways names the derived Services of the imports that have no gateway, and whose local pods may be those of source.
func (c *Controller) withoutGateways(ctx context.Context, source client.ObjectKey) (derived []string) {
	var exports mcs.ServiceExportList
	// Reads fail only when the cache is closed.
	_ = c.client.List(ctx, &exports, client.InNamespace(source.Namespace), client.MatchingFields{bySource: source.Name}, client.UnsafeDisableDeepCopy)
	names := slices.Compact([]string{source.Name, strings.TrimSuffix(source.Name, boundservice.PodsSuffix)})
	for i := range exports.Items {
		names = append(names, exports.Items[i].Name)
	}
	for _, name := range names {
		if imported, _ := find[mcs.ServiceImport](ctx, c.client, source.Namespace, name); boundservice.NoGateway(imported) {
			derived = append(derived, derivedName(source.Namespace, name))
		}
	}
	return derived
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
