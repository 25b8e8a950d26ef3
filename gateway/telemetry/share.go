package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/causeway-mesh/causeway/federation"
)

func newOverShare(reg prometheus.Registerer) *prometheus.CounterVec {
	counter := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_gateway_over_share_total",
		Help: "Calls that were refused because their service, or its namespace, holds its whole share of streams, memory or file descriptors. The service has no port here.",
	}, []string{"service"})
	counter.WithLabelValues("") // so that the metric exists before the first refusal
	return counter
}

// OverShare counts a call that is refused so that other services keep a share of a limit.
func (r *Recorder) OverShare(service federation.ServiceName) {
	r.overShare.WithLabelValues(service.String()).Inc()
}
