package tracing

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation/version"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

const (
	// flushTimeout is how long the collector has for the remaining spans when the gateway ends.
	flushTimeout = 2 * time.Second
	// scope is the instrumentation scope of all spans.
	scope = "github.com/causeway-mesh/causeway/gateway"
)

// export feeds the SDK until ctx ends and the queue is empty.
func (t *Tracer) export(ctx context.Context) {
	flushing, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(flushTimeout, giveUp) })()
	otel.SetLogger(logr.Discard())                                 // it would print a malformed OTEL_EXPORTER_OTLP_HEADERS, which holds credentials
	otlp, err := otlptrace.New(flushing, otlpClient(t.cfg.Traces)) // does not connect yet
	if err != nil {
		t.log.Error("cannot create the OTLP exporter, so all spans are dropped: check the OTEL_EXPORTER_OTLP_* variables", "error", err)
		return
	}
	exporter := &countingExporter{SpanExporter: otlp, stop: flushing, metrics: t.metrics, log: t.log, warn: rate.Sometimes{Interval: time.Minute}}
	w := new(spanWriter)
	// The SDK blocks instead of dropping, which it would not count. Then our own queue fills.
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter, sdktrace.WithBlocking()),
		sdktrace.WithSampler(sdktrace.AlwaysSample()), sdktrace.WithIDGenerator(w), sdktrace.WithResource(t.resource(flushing)))
	w.tracer = provider.Tracer(scope, trace.WithInstrumentationVersion(version.Version), trace.WithSchemaURL(semconv.SchemaURL))
	t.queue.Run(ctx, func(calls iter.Seq[*Call]) {
		for c := range calls {
			w.write(c)
		}
	})
	if err := provider.Shutdown(context.WithoutCancel(ctx)); err != nil { // the exporter bounds it
		t.log.Warn("closing the OTLP exporter", "error", err)
	}
}

func otlpClient(cfg telemetry.TraceConfig) otlptrace.Client {
	if cfg.Protocol == telemetry.OTLPOverGRPC {
		return otlptracegrpc.NewClient(otlptracegrpc.WithEndpointURL(cfg.Endpoint))
	}
	return otlptracehttp.NewClient(otlptracehttp.WithEndpointURL(cfg.Endpoint))
}

// resource describes this gateway. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override it.
func (t *Tracer) resource(ctx context.Context) *resource.Resource {
	r, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(
		semconv.ServiceName("causeway-gateway"), semconv.ServiceVersion(version.Version),
		semconv.ServiceInstanceID(string(t.cfg.Cluster)+"/"+t.cfg.Instance), semconv.K8SClusterName(string(t.cfg.Cluster)),
	), resource.WithFromEnv())
	if err != nil {
		t.log.Warn("OTEL_RESOURCE_ATTRIBUTES is used only in part: want key=value,key=value", "error", err)
	}
	return r
}

// countingExporter counts what becomes of each span, and gives up when stop ends.
type countingExporter struct {
	sdktrace.SpanExporter
	stop    context.Context
	metrics metrics
	log     *slog.Logger
	warn    rate.Sometimes
}

// ExportSpans returns no error: the SDK would print each one, and not as JSON.
func (e *countingExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.stop, cancel)()
	if err := e.SpanExporter.ExportSpans(ctx, spans); err != nil {
		e.metrics.exportFailed.Add(float64(len(spans)))
		e.warn.Do(func() {
			e.log.Warn("spans are dropped: check the collector, and the OTLP endpoint and protocol", "spans", len(spans), "error", bounded(err.Error(), maxDetail))
		})
		return nil
	}
	e.metrics.exported.Add(float64(len(spans)))
	return nil
}
