package callerfeed

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// The results of a wait for an unknown address.
const (
	waitFound   = "found"
	waitTimeout = "timeout"
	waitSkipped = "skipped"
)

func gauge(name, help string, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
}

func (r *Registry) register(metrics prometheus.Registerer) {
	r.waits = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_gateway_caller_waits_total",
		Help: "Connections from an unknown pod address, by the result of waiting for the operator to identify it: found, timeout, or skipped after an earlier timeout.",
	}, []string{"result"})
	if metrics == nil {
		return
	}
	metrics.MustRegister(r.waits,
		gauge("causeway_gateway_callers_needed_state", "1 while an access policy needs this gateway to identify its callers.", func() float64 {
			if wanted, _ := r.wants(); wanted {
				return 1
			}
			return 0
		}),
		gauge("causeway_gateway_caller_addresses", "Pod IP addresses that this gateway can use to identify callers, because an operator has confirmed them recently enough.", func() float64 {
			r.mu.RLock()
			defer r.mu.RUnlock()
			if s := r.current(time.Now()); s != nil {
				return float64(len(s.callers))
			}
			return 0
		}),
		gauge("causeway_gateway_caller_lease_seconds", "Time left until the gateway's pod addresses expire, unless an operator confirms them again. At 0, access rules that name callers match no pod of this cluster.", func() float64 {
			r.mu.RLock()
			defer r.mu.RUnlock()
			var left time.Duration
			for _, s := range r.sources {
				left = max(left, time.Until(s.expires))
			}
			return left.Seconds()
		}))
}

func (p *Publisher) register(metrics prometheus.Registerer) {
	if metrics == nil {
		return
	}
	locked := func(value func() float64) func() float64 {
		return func() float64 {
			p.mu.Lock()
			defer p.mu.Unlock()
			return value()
		}
	}
	metrics.MustRegister(
		gauge("causeway_callerfeed_subscribers", "Gateways that subscribe to pod addresses. The operator watches all pods only while there are any.",
			locked(func() float64 { return float64(len(p.subscribers)) })),
		gauge("causeway_callerfeed_addresses", "Pod IP addresses that this operator knows. Gateways use them to identify calling pods.",
			locked(func() float64 { return float64(len(p.callers)) })),
		gauge("causeway_callerfeed_lease_seconds", "Time left until this operator's pod addresses count as stale, unless the API server confirms them again.",
			locked(func() float64 { return p.leaseLeft().Seconds() })))
}
