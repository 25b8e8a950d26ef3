package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
)

type udpMetrics struct {
	flows                     *prometheus.GaugeVec
	ended, datagrams, dropped *prometheus.CounterVec
}

func newUDPMetrics(reg prometheus.Registerer) udpMetrics {
	m := udpMetrics{
		flows: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "causeway_gateway_udp_flows", Help: "UDP flows that the gateway holds now, by side and service.",
		}, []string{"side", "service"}),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_udp_flows_ended_total", Help: "Ended UDP flows by reason: idle, evicted, closed (its stream, pod or port is gone) or shutdown.",
		}, []string{"side", "service", "reason"}),
		datagrams: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_udp_datagrams_total", Help: "Datagrams that UDP flows have received, by direction (in is towards the client).",
		}, []string{"side", "service", "direction"}),
		dropped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_udp_dropped_datagrams_total",
			Help: "Dropped datagrams by reason: late, queue_full, flow_limit, memory, unreachable, flow_ended, send_error or socket_buffer.",
		}, []string{"side", "service", "reason"}),
	}
	reg.MustRegister(m.flows, m.ended, m.datagrams, m.dropped)
	return m
}

// UDP holds the series of one service port's flows on one side.
type UDP struct {
	// Of is the service that is counted.
	Of federation.ServiceName
	// Flows is the number of flows now.
	Flows prometheus.Gauge
	// Out counts datagrams from clients, In those towards them.
	Out, In prometheus.Counter

	side, service string
	metrics       *udpMetrics
}

// Drop is the reason why a datagram was dropped.
type Drop string

// The reasons for dropping a datagram.
const (
	DropLate         Drop = "late"          // it has waited too long for the tunnel
	DropQueueFull    Drop = "queue_full"    // newer datagrams needed its place
	DropFlowLimit    Drop = "flow_limit"    // the gateway has its maximum of flows, and all are in use
	DropMemory       Drop = "memory"        // memory is too short for a new flow
	DropUnreachable  Drop = "unreachable"   // no cluster has accepted the flow
	DropFlowEnded    Drop = "flow_ended"    // its flow or stream ended before it was sent
	DropSendError    Drop = "send_error"    // the kernel refused to send it
	DropSocketBuffer Drop = "socket_buffer" // the receive buffer of an egress port overflowed
)

// Dropped counts n datagrams.
func (u *UDP) Dropped(reason Drop, n int) {
	if n > 0 {
		u.metrics.dropped.WithLabelValues(u.side, u.service, string(reason)).Add(float64(n))
	}
}

// Ended counts the end of a flow, and takes it from Flows.
func (u *UDP) Ended(reason string) {
	u.Flows.Dec()
	u.metrics.ended.WithLabelValues(u.side, u.service, reason).Inc()
}
