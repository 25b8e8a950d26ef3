package tracing

import (
	"encoding/binary"
	"math/rand/v2"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// sampler decides which requests and connections are traced.
type sampler struct {
	parentBased bool
	// bound selects the same trace IDs as the SDK's TraceIDRatioBased, so all processes with one ratio agree.
	bound                      uint64
	started, continued, served *rate.Limiter
	limited                    prometheus.Counter
}

func newSampler(cfg telemetry.TraceConfig, limited prometheus.Counter) *sampler {
	limiter := func() *rate.Limiter { return rate.NewLimiter(rate.Limit(cfg.MaxPerSecond), cfg.MaxPerSecond) }
	return &sampler{parentBased: cfg.ParentBased, bound: uint64(cfg.Ratio * (1 << 63)),
		started: limiter(), continued: limiter(), served: limiter(), limited: limited}
}

// sample returns the trace to which a request's spans belong, if it gets any. A nil sampler samples nothing.
func (s *sampler) sample(side string, parent traceParent) (id trace.TraceID, sampled bool) {
	switch {
	case s == nil:
		return id, false
	case parent.valid() && side == telemetry.Ingress:
		return parent.trace, s.follows(parent) && s.allow(s.served)
	case parent.valid():
		return parent.trace, s.follows(parent) && s.allow(s.continued)
	case side == telemetry.Ingress: // the egress has decided against it
		return id, false
	}
	binary.BigEndian.PutUint64(id[8:], random())
	if !s.selects(id) || !s.allow(s.started) {
		return id, false
	}
	binary.BigEndian.PutUint64(id[:8], random())
	return id, true
}

func (s *sampler) follows(parent traceParent) bool {
	if s.parentBased {
		return parent.flags.IsSampled()
	}
	return s.selects(parent.trace)
}

func (s *sampler) selects(id trace.TraceID) bool { return binary.BigEndian.Uint64(id[8:])>>1 < s.bound }

func (s *sampler) allow(l *rate.Limiter) bool {
	if l.Allow() {
		return true
	}
	s.limited.Inc()
	return false
}

// random is never 0, which is no valid ID.
func random() uint64 { return max(rand.Uint64(), 1) } //nolint:gosec // IDs are not secret

func newSpanID() (id trace.SpanID) {
	binary.BigEndian.PutUint64(id[:], random())
	return id
}
