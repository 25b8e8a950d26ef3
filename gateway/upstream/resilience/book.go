package resilience

import (
	"maps"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Key names a target.
type Key struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
}

// Book has a Target for each key that was asked for.
type Book struct {
	cfg Config
	now func() time.Duration

	mu      sync.RWMutex
	targets map[Key]*Target
	pods    map[table.PodPort]*Target // in no metric: their number has no small bound
	groups  map[federation.ServicePort]*group
	routes  map[federation.ServicePort]table.Route
}

// NewBook checks cfg; now is a monotonic clock.
func NewBook(cfg Config, now func() time.Duration) (*Book, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Book{cfg: cfg, now: now, targets: map[Key]*Target{}, pods: map[table.PodPort]*Target{}, groups: map[federation.ServicePort]*group{}}, nil
}

// Target is never nil.
func (b *Book) Target(k Key) *Target { return lookup(b, b.targets, k, (*Book).newTarget) }

// PodTarget is one pod of a headless service, apart from its siblings; never nil.
func (b *Book) PodTarget(k table.PodPort) *Target { return lookup(b, b.pods, k, (*Book).newPod) }

func lookup[K comparable](b *Book, targets map[K]*Target, k K, create func(*Book, K) *Target) *Target {
	b.mu.RLock()
	t := targets[k]
	b.mu.RUnlock()
	if t != nil {
		return t
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if t = targets[k]; t == nil {
		t = create(b, k)
		targets[k] = t
	}
	return t
}

func (b *Book) newTarget(k Key) *Target {
	g := b.groups[k.Port]
	if g == nil {
		g = &group{Group: degraded.NewGroup(b.cfg.degraded())}
		g.follow(b.routes[k.Port])
		b.groups[k.Port] = g
	}
	return b.join(g, string(k.Cluster))
}

// newPod has no alternative to be compared with.
func (b *Book) newPod(table.PodPort) *Target {
	return b.join(&group{Group: degraded.NewGroup(b.cfg.degraded())}, "")
}

func (b *Book) join(g *group, name string) *Target {
	g.Lock()
	defer g.Unlock()
	g.size++
	return &Target{cfg: b.cfg, now: b.now, mu: &g.Mutex, health: g.Add(name)}
}

// Keep forgets the targets that wanted does not want. What is under way at them ends as
// ever, and one that comes back begins anew.
func (b *Book) Keep(wanted func(Key) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for k, t := range b.targets {
		if wanted(k) {
			continue
		}
		delete(b.targets, k)
		g := b.groups[k.Port]
		g.Lock()
		g.Remove(t.health)
		g.Unlock()
		if g.size--; g.size == 0 {
			delete(b.groups, k.Port)
		}
	}
}

// KeepPods forgets the pods that have no route, as Keep forgets clusters.
func (b *Book) KeepPods(routes map[table.PodPort]table.Route) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.pods, func(k table.PodPort, _ *Target) bool { return len(routes[k].Tiers) == 0 })
}
