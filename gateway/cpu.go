package gateway

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// cpuReading is how much CPU time the process had used and waited for at some time.
type cpuReading struct{ at, used, waited time.Duration }

// cpuMeter keeps a reading for each second of table.UseWindow.
type cpuMeter struct {
	mu       sync.Mutex
	readings []cpuReading
}

// rates takes a reading, and returns the used and the awaited time in thousandths of the window.
func (m *cpuMeter) rates(now cpuReading) (used, waited uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := len(m.readings); n == 0 || now.at-m.readings[n-1].at >= time.Second {
		m.readings = append(m.readings, now)
	}
	for len(m.readings) > 1 && now.at-m.readings[1].at >= table.UseWindow {
		m.readings = m.readings[1:]
	}
	first := m.readings[0]
	span := max(now.at-first.at, table.UseWindow)
	return uint32(1000 * max(0, now.used-first.used) / span), uint32(1000 * min(max(0, now.waited-first.waited), span) / span) //nolint:gosec // small
}

func (g *Gateway) cpuWaited() time.Duration {
	if g.deps.Room == nil || g.deps.Room.CPU == nil {
		return 0
	}
	return g.deps.Room.CPU.Waited()
}

func (g *Gateway) cpuMetric() prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "causeway_gateway_cpu_wait_seconds_total", Help: "Time in which the gateway had work that waited for the CPU. Its rate nears 1 at the gateway's capacity.",
	}, func() float64 { return g.cpuWaited().Seconds() })
}

func (g *Gateway) cpuReport() table.CPUReport {
	r := table.CPUReport{Shed: g.recorder.RecentlyShed(), Paced: g.recorder.RecentlyPaced()}
	r.Millicores, r.Waiting = g.cpu.rates(cpuReading{at: g.now(), used: admission.CPUTime(), waited: g.cpuWaited()})
	return r
}

const (
	// budgetShare is one in how many bytes of the memory limit streams may have as credit.
	budgetShare = 4
	// defaultBudget is for a process without a limit.
	defaultBudget = 256 << 20
)

// makeBudget sets the memory aside that the windows of all streams grow from. Admission counts credit
// as memory in use, because peers may fill it at any moment.
func (g *Gateway) makeBudget() {
	limit := func() int64 {
		if bytes := g.deps.Room.Limit(); bytes > 0 {
			return bytes / budgetShare
		}
		return defaultBudget
	}
	g.budget = tunnel.NewBudget(limit)
	g.deps.Room.CountPromised(g.budget.Promised)
	g.deps.Metrics.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "causeway_tunnel_credit_budget_bytes", Help: "Memory that the gateway may grant to streams as flow-control credit, beyond the first 16 KiB of each.",
		}, func() float64 { return float64(limit()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "causeway_tunnel_credit_used_bytes", Help: "Flow-control credit that streams currently hold. Above three quarters of causeway_tunnel_credit_budget_bytes, bulk streams may stop speeding up.",
		}, func() float64 { return float64(g.budget.Lent()) }),
	)
}
