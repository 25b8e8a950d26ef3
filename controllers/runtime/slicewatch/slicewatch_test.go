package slicewatch_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/causeway-mesh/causeway/controllers/runtime/slicewatch"
)

func TestOnlyARefusedWatchIsRepeatedAndItOpensSoonAfterTheFault(t *testing.T) {
	t.Parallel()
	const lasts = 10 * time.Minute
	for fault, repeated := range map[error]bool{
		errors.New("connection refused"):        true,
		apierrors.NewTooManyRequests("busy", 1): true,
		apierrors.NewForbidden(discoveryv1.Resource("endpointslices"), "", errors.New("no role")): true,
		apierrors.NewResourceExpired("too old"):                                                   false,
		apierrors.NewInternalError(errors.New("lists cannot be streamed")):                        false,
	} {
		synctest.Test(t, func(t *testing.T) {
			tracker, began := &slicewatch.Tracker{Log: slog.New(slog.DiscardHandler)}, time.Now()
			source := tracker.Wrap(&toolscache.ListWatch{WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) {
				if tracker.Open() {
					t.Errorf("%v: it counts as open", fault)
				}
				if time.Since(began) < lasts {
					return nil, fault
				}
				return watch.NewFake(), nil
			}})
			w, err := toolscache.ToListerWatcherWithContext(source).WatchWithContext(t.Context(), metav1.ListOptions{})
			if late := time.Since(began) - lasts; (err == nil) != repeated || tracker.Open() != repeated || late > 3*time.Second {
				t.Fatalf("%v: %v, open %t, %s after the fault", fault, err, tracker.Open(), late)
			}
			if repeated {
				if w.Stop(); tracker.Open() {
					t.Errorf("%v: it stays open", fault)
				}
			}
		})
	}
}
