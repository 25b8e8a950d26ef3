package engine

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// lookKept is how long a destination check is cached, from its start. A move that is retried later starts a new
// check.
const lookKept = 3 * federation.LookTimeout

// lookRegistry holds the destination checks that this cluster has requested, by the key passed to Engine.Look.
type lookRegistry struct {
	mu  sync.Mutex
	all map[string]*ownLook
}

type ownLook struct {
	federation.Look
	began time.Duration
	done  bool
}

// underWay returns the destination checks that are still running. It marks answered or timed-out checks as done, and
// deletes those older than lookKept.
func (l *lookRegistry) underWay(v *reconcile.View, now time.Duration) (out []federation.Look) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(l.all)) {
		look := l.all[key]
		look.done = look.done || now-look.began >= federation.LookTimeout || v.Answered(look.Look)
		if now-look.began >= lookKept {
			delete(l.all, key)
		} else if !look.done {
			out = append(out, look.Look)
		}
	}
	return out
}
