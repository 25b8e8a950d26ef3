// Package lenient keeps one custom resource that Go cannot decode from stopping the cache of its whole kind, and
// with it every controller. Kubernetes before 1.36 admits any integer for a field of the format int32.
//
// It owns how such an object is read. It leaves refusing it to the kind's controller. Any goroutine may call it.
//
// Invariants:
//  1. No object is left out. A controller would take it for deleted, and end the restrictions that it holds.
//  2. A kind whose objects all decode is read as without this package.
package lenient

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
)

// Decode fills a typed object. Unlike runtime's converter it fails for an integer that overflows.
func Decode(raw *unstructured.Unstructured, into runtime.Object) error {
	data, err := raw.MarshalJSON()
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// Informers makes the informers of a cache that has all namespaces and no selectors.
type Informers struct {
	Client dynamic.Interface
	Scheme *runtime.Scheme
	Log    *slog.Logger
}

// New is a value for cache.Options.NewInformer. The informers of custom kinds are kinds.Optional.
func (i Informers) New(typed toolscache.ListerWatcher, empty runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
	if gvk, err := apiutil.GVKForObject(empty, i.Scheme); err == nil && (gvk.Group == api.GroupName || gvk.Group == mcs.GroupName) {
		resource, _ := meta.UnsafeGuessKindToResource(gvk) // right for these groups
		s := &source{typed: toolscache.ToListerWatcherWithContext(typed), raw: i.Client.Resource(resource), empty: empty, log: i.Log}
		typed = kinds.Optional(resource.GroupResource(), &toolscache.ListWatch{ListWithContextFunc: s.list, WatchFuncWithContext: s.watch}, i.Log)
	}
	return toolscache.NewSharedIndexInformer(typed, empty, resync, indexers)
}

// source reads one kind. An object that breaks a typed watch makes the informer list again.
type source struct {
	typed toolscache.ListerWatcherWithContext
	raw   dynamic.ResourceInterface
	empty runtime.Object
	log   *slog.Logger
	// singly is set once only an untyped list has worked. Objects are then decoded one by one.
	singly atomic.Bool
}

func (s *source) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	typed, err := s.typed.ListWithContext(ctx, options)
	if _, refused := errors.AsType[*apierrors.StatusError](err); err == nil || refused {
		return typed, err
	}
	raw, err := s.raw.List(ctx, options)
	if err != nil {
		return nil, err
	}
	s.singly.Store(true)
	out := &metav1.List{ListMeta: metav1.ListMeta{ResourceVersion: raw.GetResourceVersion(), Continue: raw.GetContinue()}}
	for i := range raw.Items {
		o, err := s.decode(&raw.Items[i])
		if err != nil {
			return nil, err
		}
		out.Items = append(out.Items, runtime.RawExtension{Object: o})
	}
	return out, nil
}

func (s *source) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	if !s.singly.Load() {
		return s.typed.WatchWithContext(ctx, options)
	}
	raw, err := s.raw.Watch(ctx, options)
	if err != nil {
		return nil, err
	}
	events := make(chan watch.Event) // the goroutine sends and closes
	out := watch.NewProxyWatcher(events)
	go func() {
		defer close(events)
		defer raw.Stop()
		for {
			select {
			case <-out.StopChan():
				return
			case e, open := <-raw.ResultChan():
				if !open {
					return
				}
				select {
				case <-out.StopChan():
				case events <- s.event(e):
				}
			}
		}
	}()
	return out, nil
}

func (s *source) event(e watch.Event) watch.Event {
	raw, ok := e.Object.(*unstructured.Unstructured)
	if !ok || e.Type == watch.Error {
		return e
	}
	o, err := s.decode(raw)
	if err != nil {
		return watch.Event{Type: watch.Error, Object: &apierrors.NewInternalError(err).ErrStatus}
	}
	return watch.Event{Type: e.Type, Object: o}
}

// decode reads an integer beyond int32 in the spec as -1, which no field allows. If that does not help, it drops the status.
func (s *source) decode(raw *unstructured.Unstructured) (runtime.Object, error) {
	o := s.empty.DeepCopyObject()
	err := Decode(raw, o)
	if err == nil {
		return o, nil
	}
	s.log.Error("an object has a value that cannot be read: correct it", "kind", raw.GetKind(), "namespace", raw.GetNamespace(), "name", raw.GetName(), "error", err)
	withoutOverflows(raw.Object["spec"])
	if o = s.empty.DeepCopyObject(); Decode(raw, o) == nil {
		return o, nil
	}
	delete(raw.Object, "status")
	o = s.empty.DeepCopyObject()
	return o, Decode(raw, o)
}

// withoutOverflows changes maps and lists in place.
func withoutOverflows(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			v[key] = withoutOverflows(v[key])
		}
	case []any:
		for i := range v {
			v[i] = withoutOverflows(v[i])
		}
	case int64:
		if v > math.MaxInt32 || v < math.MinInt32 {
			return int64(-1)
		}
	}
	return value
}
