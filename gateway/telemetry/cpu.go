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

// cpuShed counts the calls that were refused because a gateway is short of CPU.
type cpuShed struct {
	now   func() time.Duration
	total *prometheus.CounterVec

	mu     sync.Mutex
	recent map[shedKind]*shedCount
}

type shedKind struct {
	port federation.ServicePort
	peer federation.ClusterName
}

type shedCount struct {
	total  prometheus.Counter
	window window
}

func newCPUShed(reg prometheus.Registerer, now func() time.Duration) *cpuShed {
	total := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_gateway_cpu_shed_total",
		Help: "Calls that were refused because a gateway is short of CPU. If peer is empty, it was this gateway. Otherwise it was a gateway of that cluster.",
	}, []string{"service", "peer"})
	total.WithLabelValues("", "") // so that the metric exists before the first refusal
	return &cpuShed{now: now, total: total, recent: map[shedKind]*shedCount{}}
}

// ShedForCPU counts a call that is refused because the gateways of peer are short of CPU; empty is this gateway.
func (r *Recorder) ShedForCPU(port federation.ServicePort, peer federation.ClusterName) {
	s, kind := r.cpuShed, shedKind{port, peer}
	s.mu.Lock()
	defer s.mu.Unlock()
	count := s.recent[kind]
	if count == nil {
		count = &shedCount{total: s.total.WithLabelValues(port.String(), string(peer))}
		s.recent[kind] = count
	}
	count.total.Inc()
	count.window.add(s.now(), true)
}

// RecentlyShed lists what ShedForCPU has counted within table.UseWindow, as table.CPUReport has it.
func (r *Recorder) RecentlyShed() (shed []table.ShedCalls) {
	s := r.cpuShed
	s.mu.Lock()
	defer s.mu.Unlock()
	for kind, count := range s.recent {
		if calls, _ := count.window.sum(s.now()); calls > 0 {
			shed = append(shed, table.ShedCalls{Port: kind.port, Peer: kind.peer, Calls: calls})
		} else {
			delete(s.recent, kind)
		}
	}
	slices.SortFunc(shed, func(a, b table.ShedCalls) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), a.Port.Compare(b.Port), cmp.Compare(a.Peer, b.Peer))
	})
	return shed[:min(len(shed), table.MaxReportedShed)]
}
