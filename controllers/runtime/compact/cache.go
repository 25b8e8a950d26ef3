// Package compact keeps the operator's cache small in a cluster with many Services. No selector can tell the exported
// ones from the rest, so all are watched.
//
// It owns how Services and EndpointSlices are listed and stored, and how managers share them. Any goroutine may call it.
//
// Invariants:
//  1. Get and List return whole objects, without managed fields, and never ask the API server.
//  2. Event handlers, predicates and indexes see the endpoints only of the EndpointSlices that Causeway manages.
//  3. A list from the API server is decoded one page at a time.
package compact

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/pager"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// pageSize full EndpointSlices take about 6 MiB when decoded.
const pageSize = 100

// NewCache is a value for manager.Options.NewCache. The options' DefaultTransform must change its object in place.
func NewCache(config *rest.Config, options cache.Options) (cache.Cache, error) {
	newInformer := options.NewInformer
	if newInformer == nil {
		newInformer = toolscache.NewSharedIndexInformer
	}
	transform, own := func(o any) (any, error) { return o, shrink(o) }, options.DefaultTransform
	if own != nil {
		transform = own
	}
	options.NewInformer = func(source toolscache.ListerWatcher, empty runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
		switch empty.(type) {
		case *corev1.Service, *discoveryv1.EndpointSlice, *metav1.PartialObjectMetadata:
			source = paged(toolscache.ToListerWatcherWithContext(source), transform)
		}
		return newInformer(source, empty, resync, indexers)
	}
	options.DefaultTransform = transform
	c, err := cache.New(config, options)
	if err != nil {
		return nil, err
	}
	return unpacking{c}, nil
}

// shrink changes an object to its stored form. It does not write to one that has that form.
func shrink(o any) error {
	if m, ok := o.(metav1.Object); ok && m.GetManagedFields() != nil {
		m.SetManagedFields(nil) // half of each object, and never read
	}
	if slice, ok := o.(*discoveryv1.EndpointSlice); ok {
		return pack(slice)
	}
	return nil
}

// paged shrinks each page of a list before it asks for the next. Where the API server cannot stream lists, an
// informer would otherwise decode all objects before it transforms the first.
func paged(source toolscache.ListerWatcherWithContext, transform toolscache.TransformFunc) toolscache.ListerWatcher {
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		page, err := source.ListWithContext(ctx, options)
		if err != nil {
			return nil, err
		}
		return page, meta.EachListItem(page, func(o runtime.Object) error {
			_, err := transform(o)
			return err
		})
	})
	return &toolscache.ListWatch{
		WatchFuncWithContext: source.WatchWithContext,
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			options.ResourceVersion, options.Limit = "", pageSize // the API server ignores a limit at version 0
			list, _, err := pages.ListWithAlloc(ctx, options)
			return list, err
		},
	}
}

// unpacking gives readers the endpoints back.
type unpacking struct{ cache.Cache }

func (c unpacking) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	if err := c.Cache.Get(ctx, key, o, options...); err != nil {
		return err
	}
	if slice, ok := o.(*discoveryv1.EndpointSlice); ok {
		return unpack(slice)
	}
	return nil
}

func (c unpacking) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if err := c.Cache.List(ctx, list, options...); err != nil {
		return err
	}
	if slices, ok := list.(*discoveryv1.EndpointSliceList); ok {
		for i := range slices.Items {
			if err := unpack(&slices.Items[i]); err != nil {
				return err
			}
		}
	}
	return nil
}
