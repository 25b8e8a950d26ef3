package tracing

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/process/batch"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing/accesslog"
)

// queueSize is how many ended calls may wait for the SDK, which has a queue of spans behind it.
const queueSize = 2048

// Config names the gateway, and says what is sampled. Traces and AccessLog must be valid.
type Config struct {
	Cluster   federation.ClusterName
	Instance  string
	Traces    telemetry.TraceConfig
	AccessLog telemetry.AccessLogConfig
}

// Deps are what a Tracer works with.
type Deps struct {
	// AccessLog takes the log's lines. It is needed only where the log is enabled.
	AccessLog io.Writer
	Metrics   prometheus.Registerer
	Log       *slog.Logger
}

// Tracer samples requests and connections. See the package comment.
type Tracer struct {
	cfg     Config
	log     *slog.Logger
	metrics metrics
	sampler *sampler            // nil without tracing
	lines   *accesslog.Writer   // nil without an access log
	queue   *batch.Queue[*Call] // from Call.End to Run; full = the call's spans are dropped
}

// New registers the metrics and starts nothing. It returns nil where both traces and the access log are off.
func New(cfg Config, deps Deps) (*Tracer, error) {
	t := &Tracer{cfg: cfg, log: deps.Log, metrics: newMetrics(deps.Metrics)}
	if cfg.Traces.Endpoint != "" {
		t.sampler, t.queue = newSampler(cfg.Traces, t.metrics.limited), batch.NewQueue[*Call](queueSize)
	}
	if cfg.AccessLog.Enabled {
		if deps.AccessLog == nil {
			return nil, errors.New("the access log is enabled, but has no output: set Deps.AccessLog")
		}
		t.lines = accesslog.New(deps.AccessLog, t.metrics.linesDropped)
	}
	if t.sampler == nil && t.lines == nil {
		return nil, nil
	}
	return t, nil
}

// Run exports spans and writes the log until ctx ends, and then for at most flushTimeout more.
func (t *Tracer) Run(ctx context.Context) {
	if t == nil {
		return
	}
	var work sync.WaitGroup
	if t.lines != nil {
		work.Go(func() { t.lines.Run(ctx) })
	}
	if t.sampler != nil {
		work.Go(func() { t.export(ctx) })
	}
	work.Wait()
}

// logs draws whether one more request or connection is logged.
func (t *Tracer) logs() bool {
	return t.lines != nil && rand.Float64() < t.cfg.AccessLog.Ratio //nolint:gosec // sampling
}

// Origin says where a request or a connection has come from, and what it asks for.
type Origin struct {
	// Side is telemetry.Egress or telemetry.Ingress.
	Side    string
	Service federation.ServicePort
	// HTTPRule names the rule of a route that the request has matched; empty is none.
	HTTPRule string
	// Client is invalid where it is not known.
	Client netip.AddrPort
	// Cluster and Gateway name the calling gateway. Only the ingress has one.
	Cluster federation.ClusterName
	Gateway string
	// Began is when the gateway began to serve it; zero is now.
	Began time.Time
}

// Request returns the record of a request, or nil if it is neither traced nor logged.
func (t *Tracer) Request(from Origin, r *httpproxy.Request) *Call {
	if t == nil {
		return nil
	}
	parent := parseTraceParent(r.Head.TraceParent())
	id, traced := t.sampler.sample(from.Side, parent)
	if !traced && !t.logs() {
		return nil
	}
	c := t.newCall(from)
	c.request, c.parent = r, parent
	if traced {
		c.trace, c.span = id, newSpanID()
	}
	if traced && parent.valid() {
		c.state = parseTraceState(r.Head.TraceState())
	}
	return c
}

// Connect returns the record of the egress's search for an endpoint that accepts a TCP connection or a UDP
// flow, or nil if it is not traced. Opaque bytes carry no trace context, so the trace ends at this gateway.
func (t *Tracer) Connect(from Origin) *Call {
	if t == nil {
		return nil
	}
	id, traced := t.sampler.sample(from.Side, traceParent{})
	if !traced {
		return nil
	}
	c := t.newCall(from)
	c.trace, c.span = id, newSpanID()
	return c
}

func (t *Tracer) newCall(from Origin) *Call {
	if from.Began.IsZero() {
		from.Began = time.Now()
	}
	return &Call{tracer: t, from: from}
}

// Connection logs a connection that has ended, if it is sampled. connect is what Connect has returned for it.
func (t *Tracer) Connection(a *telemetry.Access, connect *Call) {
	if t != nil && t.lines != nil && (connect != nil || t.logs()) {
		t.lines.Add(t.connectionEntry(a, connect))
	}
}
