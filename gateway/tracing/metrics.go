package tracing

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	exported     prometheus.Counter
	queueFull    prometheus.Counter
	exportFailed prometheus.Counter
	limited      prometheus.Counter
	linesDropped prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) metrics {
	dropped := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_gateway_spans_dropped_total", Help: "Spans that the collector has not accepted, by reason: queue_full or export_failed.",
	}, []string{"reason"})
	m := metrics{
		queueFull: dropped.WithLabelValues("queue_full"), exportFailed: dropped.WithLabelValues("export_failed"),
		exported: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "causeway_gateway_spans_exported_total", Help: "Spans that the collector has accepted.",
		}),
		limited: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "causeway_gateway_traces_limited_total", Help: "Sampled requests and connections that got no spans because of the limit on traces per second.",
		}),
		linesDropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "causeway_gateway_access_log_dropped_total", Help: "Access log lines that were lost because standard output was too slow or closed.",
		}),
	}
	reg.MustRegister(dropped, m.exported, m.limited, m.linesDropped)
	return m
}
