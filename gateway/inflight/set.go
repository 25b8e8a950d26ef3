package inflight

import (
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
)

// set holds calls in shards, so that the requests of all services do not share one lock.
type set[T any] struct{ shards [32]shard[T] }

type shard[T any] struct {
	mu      sync.Mutex
	members []*member[T]
	_       [32]byte // fills a cache line
}

// member is an item's place in a set. The item contains it, so that to add and remove it takes no lookup.
type member[T any] struct {
	item  *T
	shard *shard[T] // nil until it is added
	index int       // guarded by the shard's lock
}

// add takes an item that is in no set, and its member.
func (s *set[T]) add(item *T, m *member[T]) {
	sh := &s.shards[rand.N(len(s.shards))]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	*m = member[T]{item: item, shard: sh, index: len(sh.members)}
	sh.members = append(sh.members, m)
}

// all lists the items of the moment.
func (s *set[T]) all() (items []*T) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for _, m := range sh.members {
			items = append(items, m.item)
		}
		sh.mu.Unlock()
	}
	return items
}

// held says whether the item is still in its set. The caller holds the shard's lock.
func (m *member[T]) held() bool {
	return m.index < len(m.shard.members) && m.shard.members[m.index] == m
}

// remove takes the lock, and says whether the item was in a set.
func (m *member[T]) remove() bool {
	sh := m.shard
	if sh == nil {
		return false
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if !m.held() {
		return false
	}
	last := len(sh.members) - 1
	moved := sh.members[last]
	sh.members[m.index], moved.index = moved, m.index
	sh.members = slices.Delete(sh.members, last, last+1)
	return true
}

// Ping returns unless the lock of a shard is stuck.
func (s *set[T]) Ping() {
	for i := range s.shards {
		watchdog.Pass(&s.shards[i].mu)
	}
}
