package kinds

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
)

// relistInterval is the pause between the lists of a missing kind. An informer would back off for up to a minute.
const relistInterval = time.Second

// Optional returns source for an informer that starts without the CRD of resource. A list that finds no such kind is
// empty if no list or watch has worked before. A later one waits for the CRD.
func Optional(resource schema.GroupResource, source toolscache.ListerWatcherWithContext, log *slog.Logger) *toolscache.ListWatch {
	var started atomic.Bool
	// An informer may fill its cache from a watch alone, and list only once that fails.
	open := func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
		events, err := source.WatchWithContext(ctx, options)
		started.CompareAndSwap(false, err == nil)
		return events, err
	}
	list := func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		for logged := false; ; logged = true {
			objects, err := source.ListWithContext(ctx, options)
			if !apierrors.IsNotFound(err) {
				started.CompareAndSwap(false, err == nil)
				return objects, err
			}
			if resource.String() != MeshFederations && !started.Swap(true) {
				return &metav1.List{}, nil
			}
			if !logged {
				log.Error("a CRD is missing; the operator works without it until it is back", "cause", Absent{Missing: []string{resource.String()}}.String())
			}
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(relistInterval):
			}
		}
	}
	return &toolscache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: open}
}
