package engine

import (
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// lookKept is how long a destination check is cached, from the start of its last batch. A move that is retried later
	// starts a new check.
	lookKept = 3 * federation.LookTimeout
	// batchPorts is how many ports are checked at a time. Their results leave space in a presence for earlier failures.
	batchPorts = federation.MaxLookPorts * 3 / 4
	// maxBatches is how many batches this cluster requests at a time. A member runs federation.MaxLooks, for all who ask.
	maxBatches = federation.MaxLooks / 2
)

// lookRegistry holds the destination checks that this cluster has requested, by the key passed to Engine.Look.
type lookRegistry struct {
	mu  sync.Mutex
	all map[string]*ownLook
}

// ownLook is a destination check of any size. Its ports are requested in batches, one after the other.
type ownLook struct {
	// Look has the ports that are still to be requested.
	federation.Look
	// batch is nil unless a request is under way. began is when the last one was made.
	batch *federation.Look
	began time.Duration
}

func (l *ownLook) done() bool { return l.batch == nil && len(l.Ports) == 0 }

// underWay returns the batches that are running. It ends those that are answered or have timed out, begins the next ones, and
// deletes the finished checks that are older than lookKept.
func (l *lookRegistry) underWay(v *reconcile.View, now time.Duration) (out []federation.Look) {
	l.mu.Lock()
	defer l.mu.Unlock()
	running := 0
	for key, look := range l.all {
		if look.batch != nil && (now-look.began >= federation.LookTimeout || v.Answered(*look.batch)) {
			look.batch = nil
		}
		if look.batch != nil {
			running++
		} else if look.done() && now-look.began >= lookKept {
			delete(l.all, key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(l.all)) {
		look := l.all[key]
		if n := min(len(look.Ports), batchPorts); look.batch == nil && n > 0 && running < maxBatches {
			look.batch = &federation.Look{ID: rand.Text(), Ports: look.Ports[:n], Clusters: look.Clusters}
			look.Ports, look.began = look.Ports[n:], now
			running++
		}
		if look.batch != nil {
			out = append(out, *look.batch)
		}
	}
	return out
}
