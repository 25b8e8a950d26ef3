package trigger

import (
	"slices"
	"sync"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// spareWorkers is how many workers a Fair controller keeps for namespaces that have none.
const spareWorkers = 16

// Fair are the options of a controller whose writes a webhook may delay in some namespaces only. One namespace gets at most
// share workers, and a namespace waits for its first only while more than spareWorkers others are being worked on.
func Fair(share int) controller.Options {
	shared := 2 * share
	return controller.Options{
		MaxConcurrentReconciles: shared + spareWorkers,
		NewQueue: func(_ string, limiter workqueue.TypedRateLimiter[reconcile.Request]) workqueue.TypedRateLimitingInterface[reconcile.Request] {
			return &fairQueue{PriorityQueue: newQueue(limiter), share: share, shared: shared, namespaces: map[string]*namespaceWork{}}
		},
	}
}

// fairQueue holds back the requests of a namespace that has its share of the workers.
type fairQueue struct {
	priorityqueue.PriorityQueue[reconcile.Request]
	// A namespace gets further workers up to share, and only while fewer than shared are busy in all.
	share, shared int

	mu         sync.Mutex
	busy       int
	namespaces map[string]*namespaceWork // those with a busy worker
}

type namespaceWork struct {
	busy int
	// held have been taken from the underlying queue and are not done, so it hands out no duplicate of them.
	held []heldRequest
	// released are back in the underlying queue, and count as busy already. No later request can overtake them.
	released []reconcile.Request
}

type heldRequest struct {
	reconcile.Request
	priority int
}

func (q *fairQueue) Get() (_ reconcile.Request, shutdown bool) {
	request, _, shutdown := q.GetWithPriority()
	return request, shutdown
}

func (q *fairQueue) GetWithPriority() (_ reconcile.Request, priority int, shutdown bool) {
	for {
		request, priority, shutdown := q.PriorityQueue.GetWithPriority()
		if shutdown || q.admit(heldRequest{request, priority}) {
			return request, priority, shutdown
		}
	}
}

func (q *fairQueue) admit(r heldRequest) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	work := q.namespaces[r.Namespace]
	if work == nil {
		work = &namespaceWork{}
		q.namespaces[r.Namespace] = work
	}
	if i := slices.Index(work.released, r.Request); i >= 0 {
		work.released = slices.Delete(work.released, i, i+1)
		return true
	}
	if q.free(work) == 0 {
		work.held = append(work.held, r)
		return false
	}
	work.busy++
	q.busy++
	return true
}

// free is how many more workers a namespace may have now.
func (q *fairQueue) free(work *namespaceWork) int {
	return max(0, 1-work.busy, min(q.share-work.busy, q.shared-q.busy))
}

// Done puts as many held requests of the namespace back as it may have workers. They queue behind those of other namespaces.
func (q *fairQueue) Done(request reconcile.Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.PriorityQueue.Done(request)
	work := q.namespaces[request.Namespace]
	work.busy--
	q.busy--
	n := min(q.free(work), len(work.held))
	for _, r := range work.held[:n] {
		work.released = append(work.released, r.Request)
		work.busy++
		q.busy++
		q.AddWithOpts(priorityqueue.AddOpts{Priority: &r.priority}, r.Request)
		q.PriorityQueue.Done(r.Request)
	}
	if work.held = work.held[n:]; work.busy == 0 {
		delete(q.namespaces, request.Namespace)
	}
}
