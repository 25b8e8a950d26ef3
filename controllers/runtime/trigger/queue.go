package trigger

import (
	"time"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// longestRetry bounds the back-off after errors, which would grow to 1,000 s: no watch tells that a
// webhook is back or a quota raised.
const longestRetry = 10 * time.Second

// Queue is controller-runtime's own queue without a name, and so without metrics: for those
// each controller's queue wakes up twice a second, which was a sixth of all that an idle
// operator woke up for. What controllers do is in controller_runtime_reconcile_*.
func Queue(_ string, limiter workqueue.TypedRateLimiter[reconcile.Request]) workqueue.TypedRateLimitingInterface[reconcile.Request] {
	return newQueue(limiter)
}

func newQueue(limiter workqueue.TypedRateLimiter[reconcile.Request]) priorityqueue.PriorityQueue[reconcile.Request] {
	limiter = workqueue.NewTypedWithMaxWaitRateLimiter(limiter, longestRetry)
	return priorityqueue.New("", func(o *priorityqueue.Opts[reconcile.Request]) { o.RateLimiter = limiter })
}

// Options are a controller's that has no others.
func Options() controller.Options { return controller.Options{NewQueue: Queue} }
