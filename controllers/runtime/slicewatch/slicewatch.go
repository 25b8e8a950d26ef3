// Package slicewatch keeps the operator's watch of EndpointSlices open, and says when it is not. A Lease that can be read
// proves nothing of that watch: the API server throttles and authorizes each kind by itself.
//
// It owns the retries of that watch. Any goroutine may call it.
//
// Invariants:
//  1. A request that the API server has refused or not answered is repeated within maxPause. An informer would wait for up to a minute.
//  2. Every other error reaches the informer, which may have to ask in another way.
package slicewatch

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/causeway-mesh/causeway/internal/backoff"
)

const minPause, maxPause = 200 * time.Millisecond, 2 * time.Second

// Tracker follows the watches of the sources that it has wrapped.
type Tracker struct {
	Log  *slog.Logger
	open atomic.Int32
}

// Open reports whether a watch is open.
func (t *Tracker) Open() bool { return t.open.Load() > 0 }

// Wrap returns the source for an informer.
func (t *Tracker) Wrap(source toolscache.ListerWatcher) toolscache.ListerWatcher {
	inner := toolscache.ToListerWatcherWithContext(source)
	return &toolscache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (list runtime.Object, err error) {
			t.repeat(ctx, func() error { list, err = inner.ListWithContext(ctx, options); return err })
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (w watch.Interface, err error) {
			t.repeat(ctx, func() error { w, err = inner.WatchWithContext(ctx, options); return err })
			if err != nil {
				return nil, err
			}
			t.open.Add(1)
			return openWatch{Interface: w, stopped: sync.OnceFunc(func() { t.open.Add(-1) })}, nil
		},
	}
}

func (t *Tracker) repeat(ctx context.Context, request func() error) {
	pauses := backoff.Backoff{Min: minPause, Max: maxPause}
	for first := true; ; first = false {
		err := request()
		if err == nil || ctx.Err() != nil || !mayPass(err) {
			return
		}
		if first {
			t.Log.Warn("EndpointSlices cannot be watched, retrying; until then calls may go to pods that have gone", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pauses.Next()):
		}
	}
}

// mayPass reports whether the same request may succeed later.
func mayPass(err error) bool {
	status, answered := errors.AsType[*apierrors.StatusError](err)
	refusals := []int32{http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests, http.StatusServiceUnavailable}
	return !answered || slices.Contains(refusals, status.Status().Code)
}

// openWatch relies on the informer, which stops each watch that has ended.
type openWatch struct {
	watch.Interface
	stopped func()
}

func (w openWatch) Stop() {
	w.stopped()
	w.Interface.Stop()
}
