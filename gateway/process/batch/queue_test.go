package batch

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestAQueueGathersItemsUnlessItIsCrowdedOrEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 64
		q, batches := NewQueue[int](size), make(chan int, size)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		add := func(n int) (added int) {
			for added < n && q.Add(added) {
				added++
			}
			return added
		}
		want := func(items int, after time.Duration) {
			t.Helper()
			began := time.Now()
			if got := <-batches; got != items || time.Since(began) != after {
				t.Errorf("a batch of %d after %s, want %d after %s", got, time.Since(began), items, after)
			}
		}
		if added := add(size + 1); added != size {
			t.Errorf("it has taken %d items", added)
		}
		go q.Run(ctx, func(batch iter.Seq[int]) { batches <- len(slices.Collect(batch)) })
		want(size, 0)
		add(3)
		want(3, gatherFor)
		add(2)
		cancel()
		want(2, 0)
	})
}
