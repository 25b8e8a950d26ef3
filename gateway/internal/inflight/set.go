package inflight

import (
	"math/rand/v2"
	"sync"

	"github.com/causeway-mesh/causeway/gateway/internal/watchdog"
)

// set holds calls in shards, so that the requests of all services do not share one lock.
type set[T any] struct{ shards [32]shard[T] }

type shard[T any] struct {
	mu    sync.Mutex
	items map[*T]struct{}
	_     [48]byte // fills a cache line
}

func (s *set[T]) pick() *shard[T] { return &s.shards[rand.N(len(s.shards))] }

// all lists the items of the moment.
func (s *set[T]) all() (items []*T) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for item := range sh.items {
			items = append(items, item)
		}
		sh.mu.Unlock()
	}
	return items
}

// add takes the lock.
func (sh *shard[T]) add(item *T) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.items == nil {
		sh.items = map[*T]struct{}{}
	}
	sh.items[item] = struct{}{}
}

// remove takes the lock, and says whether the item was there. sh is nil for an item that was never added.
func (sh *shard[T]) remove(item *T) bool {
	if sh == nil {
		return false
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	before := len(sh.items)
	delete(sh.items, item)
	return len(sh.items) < before
}

// Ping returns unless the lock of a shard is stuck.
func (s *set[T]) Ping() {
	for i := range s.shards {
		watchdog.Pass(&s.shards[i].mu)
	}
}
