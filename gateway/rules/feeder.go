package rules

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// feeder remembers whom we obey and since when it has been silent.
type feeder struct {
	silence time.Duration

	mu   sync.Mutex
	held table.Version
	// heard is the time.Duration at which the held feeder last spoke. Every request reads it, without the lock.
	heard atomic.Int64
}

// take says whether a table of version v replaces the held one, and remembers it
// if so. now is a monotonic clock.
func (f *feeder) take(v table.Version, now time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	newer := false
	switch {
	case v.Epoch != f.held.Epoch:
		newer = v.Epoch > f.held.Epoch
	case v.Feeder == f.held.Feeder:
		newer = v.Sequence > f.held.Sequence
		if !newer {
			f.since(now) // the feeder repeats itself: it lives
		}
	default:
		newer = f.silent(now) > f.silence
	}
	if newer {
		f.held = v
		f.since(now)
	}
	return newer
}

// since says when somebody last spoke.
func (f *feeder) since(heard time.Duration) { f.heard.Store(int64(heard)) }

// silent is how long ago the feeder last spoke.
func (f *feeder) silent(now time.Duration) time.Duration { return now - time.Duration(f.heard.Load()) }
