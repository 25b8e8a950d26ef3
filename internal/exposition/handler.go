package exposition

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// Handler serves metrics that have no exemplars. It does not offer OpenMetrics: that format writes a
// whole bound as le="1.0", which Prometheus 2 stores as another series than le="1".
func Handler(g prometheus.Gatherer) http.Handler {
	return promhttp.HandlerFor(WithPeer(g), promhttp.HandlerOpts{})
}

// ExemplarHandler is Handler, but answers in OpenMetrics, with exemplars, if the scraper asks for it.
func ExemplarHandler(g prometheus.Gatherer) http.Handler {
	classic := Handler(g)
	open := promhttp.HandlerFor(WithPeer(g), promhttp.HandlerOpts{EnableOpenMetrics: true})
	plain := promhttp.HandlerFor(withPlainQuantiles(WithPeer(g)), promhttp.HandlerOpts{EnableOpenMetrics: true})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch accept := r.Header.Get("Accept"); {
		case !strings.Contains(accept, "application/openmetrics-text"):
			classic.ServeHTTP(w, r)
		case normalizesQuantiles(accept):
			open.ServeHTTP(w, r)
		default:
			plain.ServeHTTP(w, r)
		}
	})
}

// normalizesQuantiles recognizes Prometheus 3 by a format that earlier versions do not accept. It stores a
// summary's quantile="1" as "1.0" from every format, but leaves the labels of untyped samples as they are.
func normalizesQuantiles(accept string) bool {
	return strings.Contains(accept, "text/plain;version=1.0.0")
}

// withPlainQuantiles serves the samples of a summary as untyped ones, so that the Go runtime's
// go_gc_duration_seconds keeps quantile="1" when Prometheus 2 scrapes OpenMetrics.
func withPlainQuantiles(g prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() (out []*dto.MetricFamily, err error) {
		families, err := g.Gather()
		for _, f := range families {
			if f.GetType() == dto.MetricType_SUMMARY {
				out = append(out, untyped(f)...)
			} else {
				out = append(out, f)
			}
		}
		return out, err
	})
}

func untyped(summary *dto.MetricFamily) []*dto.MetricFamily {
	family := func(suffix string) *dto.MetricFamily {
		return &dto.MetricFamily{Name: new(summary.GetName() + suffix), Help: summary.Help, Type: dto.MetricType_UNTYPED.Enum()}
	}
	add := func(f *dto.MetricFamily, labels []*dto.LabelPair, value float64) {
		f.Metric = append(f.Metric, &dto.Metric{Label: labels, Untyped: &dto.Untyped{Value: &value}})
	}
	quantiles, sum, count := family(""), family("_sum"), family("_count")
	for _, m := range summary.GetMetric() {
		for _, q := range m.GetSummary().GetQuantile() {
			label := &dto.LabelPair{Name: new("quantile"), Value: new(strconv.FormatFloat(q.GetQuantile(), 'g', -1, 64))}
			add(quantiles, append(slices.Clip(m.GetLabel()), label), q.GetValue())
		}
		add(sum, m.GetLabel(), m.GetSummary().GetSampleSum())
		add(count, m.GetLabel(), float64(m.GetSummary().GetSampleCount()))
	}
	return slices.DeleteFunc([]*dto.MetricFamily{quantiles, sum, count}, func(f *dto.MetricFamily) bool { return len(f.GetMetric()) == 0 })
}
