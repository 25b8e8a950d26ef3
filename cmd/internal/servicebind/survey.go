package servicebind

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// survey has the objects of all bindings of a namespace or a cluster, from one list of each kind.
type survey struct {
	services map[client.ObjectKey]*corev1.Service
	imports  map[client.ObjectKey]*mcs.ServiceImport
	exports  map[client.ObjectKey]*mcs.ServiceExport
	legacy   map[client.ObjectKey]*metav1.PartialObjectMetadata // the Endpoints
	slices   slicesByService
}

type slicesByService map[client.ObjectKey][]discoveryv1.EndpointSlice

// takeSurvey reads all namespaces if namespace is empty.
func takeSurvey(ctx context.Context, kube client.Client, namespace string) (*survey, error) {
	var s survey
	var group errgroup.Group
	legacy := &metav1.PartialObjectMetadataList{APIVersion: "v1", Kind: "EndpointsList"}
	group.Go(func() error { return listByKey(ctx, kube, namespace, &corev1.ServiceList{}, &s.services) })
	group.Go(func() error { return listByKey(ctx, kube, namespace, &mcs.ServiceImportList{}, &s.imports) })
	group.Go(func() error { return listByKey(ctx, kube, namespace, &mcs.ServiceExportList{}, &s.exports) })
	group.Go(func() error { return listByKey(ctx, kube, namespace, legacy, &s.legacy) })
	group.Go(func() (err error) { s.slices, err = listSlices(ctx, kube, namespace); return err })
	if err := group.Wait(); err != nil {
		return nil, fmt.Errorf("reading the bindings (--namespace needs rights in one namespace only): %w", err)
	}
	return &s, nil
}

// listByKey takes a kind whose CRD is gone for one without objects.
func listByKey[T client.Object](ctx context.Context, kube client.Client, namespace string, list client.ObjectList, into *map[client.ObjectKey]T) error {
	if err := kube.List(ctx, list, client.InNamespace(namespace)); client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		return err
	}
	*into = map[client.ObjectKey]T{}
	return meta.EachListItem(list, func(item runtime.Object) error {
		o := item.(T)
		(*into)[client.ObjectKeyFromObject(o)] = o
		return nil
	})
}

func listSlices(ctx context.Context, kube client.Client, namespace string) (slicesByService, error) {
	var list discoveryv1.EndpointSliceList
	err := kube.List(ctx, &list, client.InNamespace(namespace), client.HasLabels{discoveryv1.LabelServiceName})
	out := slicesByService{}
	for _, slice := range list.Items {
		key := client.ObjectKey{Namespace: slice.Namespace, Name: slice.Labels[discoveryv1.LabelServiceName]}
		out[key] = append(out[key], slice)
	}
	return out, err
}

// annotated returns the Services in scope that have an annotation, sorted.
func (s *survey) annotated(scope client.ObjectKey, annotation string) ([]client.ObjectKey, error) {
	if scope.Name != "" && s.services[scope] == nil {
		return nil, fmt.Errorf("there is no Service %s: check the name, the namespace and --context", scope)
	}
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(s.services)), func(key client.ObjectKey) bool {
		return scope.Name != "" && key != scope || !metav1.HasAnnotation(s.services[key].ObjectMeta, annotation)
	})
	slices.SortFunc(keys, func(a, b client.ObjectKey) int { return strings.Compare(a.String(), b.String()) })
	return keys, nil
}

func importKey(service *corev1.Service) client.ObjectKey {
	return client.ObjectKey{Namespace: service.Namespace, Name: service.Annotations[api.AnnotationImport]}
}

// source returns the other Service that has the local pods of a bound one; nil if there is none.
func (s *survey) source(service *corev1.Service) *corev1.Service {
	key := importKey(service)
	holder := s.services[client.ObjectKey{Namespace: key.Namespace, Name: key.Name + boundservice.PodsSuffix}]
	if key.Name = boundservice.LocalSource(key.Name, s.exports[key], holder); key.Name == service.Name {
		return nil
	}
	return s.services[key]
}

// retired says whether this cluster's pods are no longer meant to serve an import. If both the export and the import
// are gone, as after a prune of Causeway, the pods are all that is left.
func (s *survey) retired(imported client.ObjectKey) bool {
	export := s.exports[imported]
	pruned := s.imports[imported] == nil && (export == nil || !export.DeletionTimestamp.IsZero())
	// Valid is about the Service. It is out of date if that has come later, until an operator has seen it.
	if service := s.services[imported]; export != nil && service != nil && service.DeletionTimestamp.IsZero() && service.Spec.Type != corev1.ServiceTypeExternalName {
		export = export.DeepCopy()
		meta.RemoveStatusCondition(&export.Status.Conditions, string(mcs.ServiceExportConditionValid))
	}
	return !pruned && !boundservice.ExportCounts(export)
}
