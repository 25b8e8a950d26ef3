package telemetry

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/table"
)

func newForbidden() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_gateway_forbidden_total",
		Help: "Connections refused or closed by a residency rule or a fence, by side, service, forbidden cluster, policy and rule.",
	}, []string{"side", "service", "cluster", "policy", "rule"})
}

// Forbidden counts and logs what a residency has kept from a cluster.
func (r *Recorder) Forbidden(side string, why *table.Forbidden) {
	r.forbidden.WithLabelValues(side, why.Port.String(), string(why.Cluster), why.Policy.String(), why.Rule).Inc()
	message := "refused by residency"
	if why.Rule == table.RuleActive || why.Rule == table.RuleLease {
		message = "refused by a fence"
	}
	r.log.LogAttrs(context.Background(), slog.LevelWarn, message, slog.String("side", side), slog.String("service", why.Port.String()),
		slog.String("cluster", string(why.Cluster)), slog.String("policy", why.Policy.String()), slog.String("rule", why.Rule))
}
