package gateway

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// budgetShare is one in how many bytes of the memory limit streams may have as credit.
	budgetShare = 4
	// defaultBudget is for a process without a limit.
	defaultBudget = 256 << 20
)

// makeBudget sets the memory aside that the windows of all streams grow from. Admission counts credit
// as memory in use, because peers may fill it at any moment.
func (g *Gateway) makeBudget() {
	limit := func() int64 {
		if bytes := g.deps.Room.Limit(); bytes > 0 {
			return bytes / budgetShare
		}
		return defaultBudget
	}
	g.budget = tunnel.NewBudget(limit)
	g.deps.Room.CountPromised(g.budget.Promised)
	g.deps.Metrics.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "causeway_tunnel_credit_budget_bytes", Help: "Memory from which streams get credit beyond their first 16 KiB.",
		}, func() float64 { return float64(limit()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "causeway_tunnel_credit_used_bytes", Help: "The part of that budget which streams hold. From three quarters of it on, bulk streams may get no faster.",
		}, func() float64 { return float64(g.budget.Lent()) }),
	)
}
