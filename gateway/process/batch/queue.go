package batch

import (
	"context"
	"iter"
	"time"
)

// gatherFor is how long a Queue's first item waits for others.
const gatherFor = 100 * time.Millisecond

// Queue passes items from any goroutine to one that takes them in batches. Waking that one for each item would
// cost more than most items do.
type Queue[T any] struct {
	items   chan T        // never closed
	crowded chan struct{} // from Add to Run; buffer 1, full = already told
}

// NewQueue returns a Queue in which size items may wait.
func NewQueue[T any](size int) *Queue[T] {
	return &Queue[T]{items: make(chan T, size), crowded: make(chan struct{}, 1)}
}

// Add never waits. It returns false if the Queue is full.
func (q *Queue[T]) Add(item T) bool {
	select {
	case q.items <- item:
	default:
		return false
	}
	if len(q.items) >= cap(q.items)/16 {
		select {
		case q.crowded <- struct{}{}:
		default:
		}
	}
	return true
}

// Run calls take for each batch, until ctx has ended and the Queue is empty. A batch ends when the Queue is empty.
func (q *Queue[T]) Run(ctx context.Context, take func(batch iter.Seq[T])) {
	for ctx.Err() == nil || len(q.items) > 0 {
		select {
		case first := <-q.items:
			select {
			case <-time.After(gatherFor):
			case <-q.crowded:
			case <-ctx.Done():
			}
			take(func(yield func(T) bool) {
				for more := yield(first); more && len(q.items) > 0; {
					more = yield(<-q.items)
				}
			})
		case <-ctx.Done():
		}
	}
}
