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
	toolscache "k8s.io/client-go/tools/cache"
)

// relistInterval is the pause between the lists of a missing kind. An informer would back off for up to a minute.
const relistInterval = time.Second

// Optional returns list for an informer that starts without the CRD of resource. If the first list finds no such
// kind, it is empty. A later one waits for the CRD.
func Optional(resource schema.GroupResource, list toolscache.ListWithContextFunc, log *slog.Logger) toolscache.ListWithContextFunc {
	var started atomic.Bool
	return func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		for logged := false; ; logged = true {
			objects, err := list(ctx, options)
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
}
