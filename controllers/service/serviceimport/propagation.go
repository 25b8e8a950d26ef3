package serviceimport

import (
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// propagationDelay is how long a new Service is given to start working on all nodes. kube-proxy changes its rules at most
// once a second, and reports to nobody when it has.
const propagationDelay = 2 * time.Second

// propagation knows the derived Services whose first endpoints kube-proxy may not have learned yet. It is safe for concurrent use.
// A new leader knows none, so it withdraws no address that works.
type propagation struct {
	delay time.Duration

	mu    sync.Mutex
	until map[types.NamespacedName]time.Time
}

// begin notes that a Service has just got its first endpoints.
func (p *propagation) begin(service types.NamespacedName, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.until == nil {
		p.until = map[types.NamespacedName]time.Time{}
	}
	maps.DeleteFunc(p.until, func(_ types.NamespacedName, until time.Time) bool { return !until.After(now) })
	p.until[service] = now.Add(p.delay)
}

// left is how long a Service may still refuse connections.
func (p *propagation) left(service types.NamespacedName, now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(0, p.until[service].Sub(now))
}
