package engine

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// advertise keeps the address that gossip spreads that of a gateway which works now. Peers that cannot read
// this cluster's registration, because its gateways lead to the policy store, find it by that address.
func (m *gossipMember) advertise(r *role, gateways reconcile.Gateways, now time.Duration) {
	g := m.gossip(r)
	if g == nil {
		return
	}
	own := m.gateways.advertised(r, nil, 0, now)
	works := slices.IndexFunc(own, func(a federation.GatewayAddress) bool {
		return gateways[a.Instance].Connected && !gateways[a.Instance].Report.Draining
	})
	if len(own) > 0 {
		g.SetAdvertise(own[max(works, 0)].Address)
	}
}
