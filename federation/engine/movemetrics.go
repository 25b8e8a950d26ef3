package engine

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// moveMetrics show failed destinations and holds. Only the leader shows them.
type moveMetrics struct {
	view         func() *reconcile.View
	failed, held *prometheus.Desc
}

func newMoveMetrics(view func() *reconcile.View) *moveMetrics {
	return &moveMetrics{
		view:   view,
		failed: prometheus.NewDesc("causeway_engine_destination_failed_state", "1 while a drill, a preflight check or real calls show that a service port fails in a cluster. Otherwise absent.", []string{"service", "peer", "evidence"}, nil),
		held:   prometheus.NewDesc("causeway_engine_failback_held_seconds", "How long a cluster has been awaiting a manual failback for a service. Absent if it is not awaiting one.", []string{"service", "peer"}, nil),
	}
}

// Describe lists all that Collect may send.
func (m *moveMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.failed
	ch <- m.held
}

// Collect sends metrics from the latest reconcile round, if this operator is the leader.
func (m *moveMetrics) Collect(ch chan<- prometheus.Metric) {
	v, show := m.view(), gauge(ch)
	if !v.Leading {
		return
	}
	failed, holds := v.FailedDestinations(), v.HoldStatus()
	for _, j := range failed[:min(len(failed), maxShareSeries)] {
		show(m.failed, 1, j.Service.String(), string(j.Cluster), string(j.Evidence))
	}
	for _, h := range holds[:min(len(holds), maxShareSeries)] {
		show(m.held, max(0, time.Since(h.Since).Seconds()), h.Service, h.Cluster)
	}
}
