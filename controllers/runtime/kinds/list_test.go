package kinds

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
)

func TestAMissingKindDoesNotEmptyACacheThatAWatchHasFilled(t *testing.T) {
	resource := schema.GroupResource{Group: "multicluster.x-k8s.io", Resource: "serviceexports"}
	missing := apierrors.NewNotFound(resource, "")
	for _, c := range []struct{ watch, want error }{{nil, context.Canceled}, {missing, nil}} {
		ctx, cancel := context.WithCancel(t.Context())
		source := Optional(resource, &toolscache.ListWatch{
			WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) {
				return watch.NewEmptyWatch(), c.watch
			},
			ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) { return nil, missing },
		}, slog.New(slog.DiscardHandler))
		if _, err := source.WatchWithContext(ctx, metav1.ListOptions{}); !errors.Is(err, c.watch) {
			t.Errorf("the watch returns %v, want %v", err, c.watch)
		}
		cancel() // ends a list that waits for the CRD
		if _, err := source.ListWithContext(ctx, metav1.ListOptions{}); !errors.Is(err, c.want) {
			t.Errorf("after a watch with the error %v, the list returns %v, want %v", c.watch, err, c.want)
		}
	}
}
