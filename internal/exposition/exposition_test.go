package exposition_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/internal/exposition"
)

const openMetrics = "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5"

// scrape returns the lines of an answer that are no comments.
func scrape(t *testing.T, h http.Handler, accept string) []string {
	t.Helper()
	req, answer := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil), httptest.NewRecorder()
	req.Header.Set("Accept", accept)
	if h.ServeHTTP(answer, req); answer.Code != http.StatusOK {
		t.Fatalf("%d: %s", answer.Code, answer.Body)
	}
	return slices.DeleteFunc(strings.Split(answer.Body.String(), "\n"), func(l string) bool { return l == "" || l[0] == '#' })
}

func TestPeerIsServedBesideCluster(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	gauge := func(name string, labels ...string) *prometheus.GaugeVec {
		g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: "h"}, labels)
		g.WithLabelValues(labels...).Set(1)
		return g
	}
	reg.MustRegister(gauge("causeway_up_state", "service", "cluster"), gauge("causeway_both", "cluster", "peer"), gauge("foreign", "cluster"))
	want := []string{
		`causeway_both{cluster="cluster",peer="peer"} 1`,
		`causeway_up_state{cluster="cluster",peer="cluster",service="service"} 1`,
		`foreign{cluster="cluster"} 1`,
	}
	for range 2 { // the first scrape must not change the registry's own labels
		if d := cmp.Diff(want, scrape(t, exposition.Handler(reg), openMetrics)); d != "" {
			t.Error(d)
		}
	}
}

func TestOpenMetricsHasTheSameSeriesAndExemplars(t *testing.T) {
	reg := prometheus.NewRegistry()
	pauses := prometheus.NewSummary(prometheus.SummaryOpts{Name: "go_gc_duration_seconds", Objectives: map[float64]float64{0: 0, 0.5: 0.05, 1: 0}})
	took := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "causeway_took_seconds", Buckets: []float64{0.5}})
	total := prometheus.NewCounter(prometheus.CounterOpts{Name: "causeway_done_total"})
	reg.MustRegister(pauses, took, total)
	pauses.Observe(2)
	took.(prometheus.ExemplarObserver).ObserveWithExemplar(0.25, prometheus.Labels{"trace_id": "abc"})
	series := func(lines []string) (out []string) {
		for _, l := range lines {
			out = append(out, strings.Fields(l)[0])
		}
		return out
	}
	h := exposition.ExemplarHandler(reg)
	classic, open := scrape(t, h, "text/plain"), scrape(t, h, openMetrics)
	if d := cmp.Diff(series(classic), series(open)); d != "" {
		t.Error(d)
	}
	if text := strings.Join(open, "\n"); !strings.Contains(text, `# {trace_id="abc"} 0.25`) {
		t.Errorf("there is no exemplar in\n%s", text)
	}
}

func TestPrometheus3KeepsItsQuantiles(t *testing.T) {
	const accept = "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,application/openmetrics-text;version=0.0.1;q=0.5," +
		"text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2"
	reg := prometheus.NewRegistry()
	pauses := prometheus.NewSummary(prometheus.SummaryOpts{Name: "go_gc_duration_seconds", Objectives: map[float64]float64{1: 0}})
	reg.MustRegister(pauses)
	pauses.Observe(2)
	if lines := scrape(t, exposition.ExemplarHandler(reg), accept); !slices.Contains(lines, `go_gc_duration_seconds{quantile="1.0"} 2.0`) {
		t.Errorf(`there is no quantile="1.0" in %q`, lines)
	}
}
