package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Bytes counts the payload that a port's local clients exchange with other clusters of one region. It is a tunnel.Meter.
type Bytes struct{ out, in prometheus.Counter }

// Sent counts bytes towards the service.
func (b *Bytes) Sent(n int) { b.out.Add(float64(n)) }

// Received counts bytes towards the client.
func (b *Bytes) Received(n int) { b.in.Add(float64(n)) }

func newBytesMetric() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_gateway_cross_cluster_bytes_total",
		Help: "Payload bytes between local clients and other clusters, counted as they pass, with retries and mirrors. The direction in is towards the client.",
	}, []string{"service", "source_region", "target_region", "direction"})
}

// Bytes returns the counter for the port's streams to another cluster.
func (s *Service) Bytes(t *table.Table, c federation.ClusterName) *Bytes {
	regions := regionsOf(t, c)
	return s.bytes.of(regions, func() *Bytes {
		counter := func(direction string) prometheus.Counter {
			return s.requests.bytes.WithLabelValues(s.requests.bytesLimit.admit(s.label, string(regions.source), string(regions.target), direction)...)
		}
		return &Bytes{out: counter("out"), in: counter("in")}
	})
}
