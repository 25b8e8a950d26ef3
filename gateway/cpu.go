package gateway

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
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
