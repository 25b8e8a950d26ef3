package resilience

import (
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Key names a target.
type Key struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
	// Pod is set where the target is one pod of a headless service.
	Pod string
}

// Book has a Target for each key that was asked for.
type Book struct {
	cfg Config
	now func() time.Duration

	mu      sync.RWMutex
	targets map[Key]*Target
}

// NewBook checks cfg; now is a monotonic clock.
func NewBook(cfg Config, now func() time.Duration) (*Book, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Book{cfg: cfg, now: now, targets: map[Key]*Target{}}, nil
}

// Target is never nil.
func (b *Book) Target(k Key) *Target {
	b.mu.RLock()
	t := b.targets[k]
	b.mu.RUnlock()
	if t != nil {
		return t
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if t = b.targets[k]; t == nil {
		t = &Target{cfg: b.cfg, now: b.now}
		b.targets[k] = t
	}
	return t
}

// Keep forgets the targets that wanted does not want. What is under way at them ends as
// ever, and one that comes back begins anew.
func (b *Book) Keep(wanted func(Key) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for k := range b.targets {
		if !wanted(k) {
			delete(b.targets, k)
		}
	}
}
