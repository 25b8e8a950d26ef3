package tracing

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

func testSampler(ratio float64, parentBased bool, perSecond int) *sampler {
	return newSampler(telemetry.TraceConfig{Ratio: ratio, ParentBased: parentBased, MaxPerSecond: perSecond}, newMetrics(prometheus.NewRegistry()).limited)
}

func sampled(s *sampler, side string, parent traceParent, of int) (n int) {
	for range of {
		if _, ok := s.sample(side, parent); ok {
			n++
		}
	}
	return n
}

func TestSamplerFollowsParentOrRatio(t *testing.T) {
	yes, no := parseTraceParent("00"+ids+"01"), parseTraceParent("00"+ids+"00")
	for name, c := range map[string]struct {
		ratio       float64
		parentBased bool
		side        string
		parent      traceParent
		least, most int // of 100,000
	}{
		"ratio":                  {0.01, true, telemetry.Egress, traceParent{}, 800, 1200}, // six standard deviations
		"all":                    {1, true, telemetry.Egress, traceParent{}, 100_000, 100_000},
		"none":                   {0, true, telemetry.Egress, traceParent{}, 0, 0},
		"sampled parent":         {0, true, telemetry.Egress, yes, 100_000, 100_000},
		"unsampled parent":       {1, true, telemetry.Egress, no, 0, 0},
		"parent ignored":         {0, false, telemetry.Egress, yes, 0, 0},
		"ingress follows":        {0, true, telemetry.Ingress, yes, 100_000, 100_000},
		"ingress starts nothing": {1, true, telemetry.Ingress, traceParent{}, 0, 0},
	} {
		if n := sampled(testSampler(c.ratio, c.parentBased, 1_000_000), c.side, c.parent, 100_000); n < c.least || n > c.most {
			t.Errorf("%s: %d are sampled, want %d to %d", name, n, c.least, c.most)
		}
	}
}

func TestRatioSelectsTheSameTracesAsTheSDK(t *testing.T) {
	s, sdk := testSampler(0.3, false, 1_000_000), sdktrace.TraceIDRatioBased(0.3)
	for range 10_000 {
		id, got := s.sample(telemetry.Egress, traceParent{})
		if want := sdk.ShouldSample(sdktrace.SamplingParameters{ParentContext: t.Context(), TraceID: id}).Decision == sdktrace.RecordAndSample; got != want {
			t.Fatalf("trace %s: sampled is %v, in the SDK %v", id, got, want)
		}
	}
}

func TestClientsCannotForceMoreThanTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, forced := testSampler(1, true, 100), parseTraceParent("00"+ids+"01")
		for range 2 {
			for _, side := range []string{telemetry.Egress, telemetry.Ingress} {
				if n := sampled(s, side, forced, 1000); n != 100 {
					t.Errorf("%s: %d of 1000 in one second are sampled, want 100", side, n)
				}
			}
			if n := sampled(s, telemetry.Egress, traceParent{}, 100); n != 100 {
				t.Errorf("the client has left %d of the gateway's own 100 traces", n)
			}
			time.Sleep(time.Second)
		}
		if n := testutil.ToFloat64(s.limited); n != 4*900 {
			t.Errorf("%v are counted as limited, want 3600", n)
		}
	})
}
