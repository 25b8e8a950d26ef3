package telemetry

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
)

// kind is what connections have in common that are counted together.
type kind struct {
	side    string
	service federation.ServicePort
	cluster federation.ClusterName
	outcome string
	taken   bool // by an endpoint
}

// series are the metrics of a kind, found once: to find them by their labels costs more than to count.
type series struct {
	connections, out, in prometheus.Counter
	active               prometheus.Gauge
	connect              prometheus.Observer // nil is nothing to observe
}

// attemptKind is what attempts have in common that are counted together.
type attemptKind struct {
	cluster federation.ClusterName
	outcome string
}

// book has the series of each kind that was seen. The zero value is ready, and safe for concurrent use.
type book[Kind comparable, Series any] struct {
	mu     sync.RWMutex
	series map[Kind]Series
}

// of finds a kind's series, or makes them.
func (b *book[Kind, Series]) of(k Kind, find func() Series) Series {
	b.mu.RLock()
	s, known := b.series[k]
	b.mu.RUnlock()
	if known {
		return s
	}
	s = find()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.series == nil {
		b.series = map[Kind]Series{}
	}
	b.series[k] = s
	return s
}
