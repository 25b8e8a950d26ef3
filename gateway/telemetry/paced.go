package telemetry

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// paced counts what transfers move while the gateway slows them down for want of CPU.
type paced struct {
	now   func() time.Duration
	total *prometheus.CounterVec

	mu     sync.Mutex
	recent map[federation.ServicePort]*pacedPort
}

type pacedPort struct {
	total  prometheus.Counter // nil until a transfer has waited
	window window             // of pieces; those that have waited count as failed
}

func newPaced(reg prometheus.Registerer, now func() time.Duration) *paced {
	total := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_gateway_cpu_paced_seconds_total",
		Help: "Time for which the gateway delayed large transfers because it is short of CPU. Its rate is the average number of waiting transfers.",
	}, []string{"service"})
	total.WithLabelValues("") // so that the metric exists before the first wait
	return &paced{now: now, total: total, recent: map[federation.ServicePort]*pacedPort{}}
}

// Paced counts pieces that a port's transfer has moved while the gateway slows transfers down, and how long it has waited.
func (r *Recorder) Paced(port federation.ServicePort, pieces int, waited time.Duration) {
	p := r.paced
	p.mu.Lock()
	defer p.mu.Unlock()
	count, now := p.recent[port], p.now()
	if count == nil {
		count = &pacedPort{}
		p.recent[port] = count
	}
	for range pieces {
		count.window.add(now, waited > 0)
	}
	if waited == 0 {
		return
	}
	if count.total == nil {
		count.total = p.total.WithLabelValues(port.String())
	}
	count.total.Add(waited.Seconds())
}

// RecentlyPaced lists the ports whose transfers have waited within table.UseWindow, as table.CPUReport has them.
func (r *Recorder) RecentlyPaced() (ports []table.PacedPort) {
	p := r.paced
	p.mu.Lock()
	defer p.mu.Unlock()
	var all uint64
	for port, count := range p.recent {
		pieces, waited := count.window.sum(p.now())
		if all += uint64(pieces); waited > 0 {
			ports = append(ports, table.PacedPort{Port: port, Share: pieces})
		} else if pieces == 0 {
			delete(p.recent, port)
		}
	}
	slices.SortFunc(ports, func(a, b table.PacedPort) int { return cmp.Or(cmp.Compare(b.Share, a.Share), a.Port.Compare(b.Port)) })
	for i := range ports {
		ports[i].Share = uint32(1000 * uint64(ports[i].Share) / all) //nolint:gosec // at most 1000
	}
	return ports[:min(len(ports), table.MaxReportedPaced)]
}
