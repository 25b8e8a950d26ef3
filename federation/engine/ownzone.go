package engine

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// registeredZone is the configured zone, or none once the cluster has outgrown it: it has a gateway or an exported pod
// there, and an exported pod in another. A drain of a member's zone takes out the whole member.
func (c *localCache) registeredZone(configured federation.Zone, gateways []federation.GatewayAddress) federation.Zone {
	if configured == "" {
		return ""
	}
	inside, outside := slices.ContainsFunc(gateways, func(g federation.GatewayAddress) bool { return g.Zone == configured }), false
	local := c.snapshot()
	for _, services := range []map[federation.ServiceName]map[uint16]reconcile.PortEndpoints{local.TCP, local.UDP} {
		for _, ports := range services {
			for _, port := range ports {
				for _, z := range port.Zones {
					inside, outside = inside || z.Zone == configured, outside || z.Zone != configured
				}
			}
		}
	}
	if inside && outside {
		return ""
	}
	return configured
}

// hasAll says whether the endpoints of all exports of a cluster have been looked up.
func (c *localCache) hasAll(self federation.ClusterName, exports map[federation.ServiceName][]federation.Export) bool {
	local := c.snapshot()
	for name, all := range exports {
		if _, known := local.TCP[name]; !known && slices.ContainsFunc(all, func(e federation.Export) bool { return e.Cluster == self }) {
			return false
		}
	}
	return true
}
