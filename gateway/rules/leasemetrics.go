package rules

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
)

// leaseMetrics has a series for each service whose active cluster this is, whether or not anybody calls it.
type leaseMetrics struct {
	rules  *Rules
	lapsed *prometheus.Desc
}

// LeaseMetrics shows the leases that have lapsed.
func (r *Rules) LeaseMetrics() prometheus.Collector {
	return leaseMetrics{r, prometheus.NewDesc("causeway_gateway_lease_lapsed_state",
		"1 while this gateway refuses a service for lack of a lease, although its cluster is the active one.", []string{"service"}, nil)}
}

// Describe implements prometheus.Collector.
func (m leaseMetrics) Describe(ch chan<- *prometheus.Desc) { ch <- m.lapsed }

// Collect implements prometheus.Collector.
func (m leaseMetrics) Collect(ch chan<- prometheus.Metric) {
	lapsed := map[federation.ServiceName]float64{}
	for port, served := range m.rules.Table().Served {
		if !served.Fence.On || served.Fence.Lease == 0 {
			continue
		}
		value := lapsed[port.Service]
		if m.rules.serves(port) != nil {
			value = 1
		}
		lapsed[port.Service] = value
	}
	for service, value := range lapsed {
		ch <- prometheus.MustNewConstMetric(m.lapsed, prometheus.GaugeValue, value, service.String())
	}
}
