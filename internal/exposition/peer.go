package exposition

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Thanos and managed Prometheus services set "cluster" to the scraped cluster, which hides ours.
const clusterLabel, peerLabel = "cluster", "peer"

func ours(metric string) bool { return strings.HasPrefix(metric, "causeway_") }

// Labels returns the names of a metric's labels as they are served.
func Labels(metric string, declared []string) []string {
	at := slices.Index(declared, clusterLabel)
	if !ours(metric) || at < 0 || slices.Contains(declared, peerLabel) {
		return declared
	}
	return slices.Insert(slices.Clone(declared), at+1, peerLabel)
}

// WithPeer repeats the label "cluster" of Causeway's metrics as "peer".
func WithPeer(g prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := g.Gather()
		for _, f := range families {
			if !ours(f.GetName()) {
				continue
			}
			for _, m := range f.GetMetric() {
				m.Label = withPeer(m.GetLabel())
			}
		}
		return families, err
	})
}

// withPeer keeps the labels sorted by name.
func withPeer(labels []*dto.LabelPair) []*dto.LabelPair {
	byName := func(l *dto.LabelPair, name string) int { return strings.Compare(l.GetName(), name) }
	cluster, hasCluster := slices.BinarySearchFunc(labels, clusterLabel, byName)
	at, hasPeer := slices.BinarySearchFunc(labels, peerLabel, byName)
	if !hasCluster || hasPeer {
		return labels
	}
	return slices.Insert(slices.Clip(labels), at, &dto.LabelPair{Name: new(peerLabel), Value: labels[cluster].Value})
}
