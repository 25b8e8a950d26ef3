package table

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Probed says whether a drill with these cuts has to measure a port: it is a TCP port, because only TCP has a handshake
// that a probe can time, and its route crosses a cut.
func (t *Table) Probed(port federation.ServicePort, cuts []federation.Cut) bool {
	tiers := t.Routes[port].Tiers
	return port.Protocol == "" && slices.ContainsFunc(cuts, func(c federation.Cut) bool {
		return c.Covers(port.Service) && slices.ContainsFunc(tiers, func(tier Tier) bool {
			return slices.ContainsFunc(tier.Targets, func(target Target) bool { return target.Cluster == c.Cluster })
		})
	})
}
