package trigger

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

func TestAFailedReconcileIsRepeatedWithinTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := Queue("", workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](5*time.Millisecond, 1000*time.Second))
		defer queue.ShutDown()
		var waited time.Duration
		for range 20 {
			failed := time.Now()
			queue.AddRateLimited(reconcile.Request{})
			request, _ := queue.Get()
			queue.Done(request)
			waited = time.Since(failed)
		}
		if waited != 10*time.Second {
			t.Errorf("the twentieth attempt came after %s, want 10s", waited)
		}
	})
}
