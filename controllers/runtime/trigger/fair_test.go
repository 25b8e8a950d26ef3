package trigger

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

type requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// work runs the workers of a Fair controller until the test ends.
func work(t *testing.T, share int, do func(requestQueue, reconcile.Request)) requestQueue {
	t.Helper()
	options := Fair(share)
	q := options.NewQueue("", workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	var workers sync.WaitGroup
	t.Cleanup(func() { q.ShutDown(); workers.Wait() })
	for range options.MaxConcurrentReconciles {
		workers.Go(func() {
			for r, shutdown := q.Get(); !shutdown; r, shutdown = q.Get() {
				do(q, r)
				q.Done(r)
			}
		})
	}
	return q
}

func numbered(namespace string, n int) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: fmt.Sprintf("%02d", n)}}
}

func TestSlowNamespacesHoldUpNoOtherAndAreFinishedToo(t *testing.T) {
	for _, slow := range []int{1, 3, spareWorkers - 1} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			done := map[string]int{}
			q := work(t, 4, func(_ requestQueue, r reconcile.Request) {
				if r.Namespace != "quick" {
					time.Sleep(3 * time.Second)
				}
				mu.Lock()
				defer mu.Unlock()
				done[r.Namespace]++
			})
			for n := range 32 * slow {
				q.Add(numbered(fmt.Sprint("slow-", n/32), n))
			}
			for n := range 5 {
				q.Add(numbered("quick", n))
			}
			if synctest.Wait(); done["quick"] != 5 {
				t.Errorf("beside %d slow namespaces: %v", slow, done)
			}
			time.Sleep(33 * 3 * time.Second)
			synctest.Wait()
			for n := range slow {
				if done[fmt.Sprint("slow-", n)] != 32 {
					t.Errorf("in the end: %v", done)
				}
			}
		})
	}
}

// The order in which policies are first published decides their conflicts.
func TestANamespaceKeepsItsOrderBesideAnObjectThatNeverRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var order []string
		q := work(t, 1, func(q requestQueue, r reconcile.Request) {
			if order = append(order, r.Name); r.Name == "00" && len(order) < 10 {
				q.Add(r)
			}
			time.Sleep(time.Second)
		})
		for n := range 4 {
			q.Add(numbered("shop", n))
			synctest.Wait()
		}
		time.Sleep(time.Minute)
		if synctest.Wait(); !slices.Equal(order[:5], []string{"00", "01", "02", "03", "00"}) {
			t.Error(order)
		}
	})
}
