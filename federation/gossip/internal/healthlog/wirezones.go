package healthlog

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// checkZone carries Health.Failing in a batch: it is the last zone, and counts the thousandths of the
// endpoints that pass as ready. No node's zone has a slash.
const checkZone federation.Zone = "health-check/passing"

// checkTotal is the total of checkZone.
const checkTotal = 1000

// maxZones is how many real zones fit into a record.
func maxZones(h federation.Health) int {
	if h.Failing.Known {
		return federation.MaxZones - 1
	}
	return federation.MaxZones
}

// zonesToWire are the zones that a batch has for h.
func zonesToWire(h federation.Health) []federation.ZoneCount {
	if !h.Failing.Known {
		return h.Zones
	}
	return append(slices.Clip(h.Zones), federation.ZoneCount{Zone: checkZone, Ready: checkTotal - uint32(h.Failing.PerMille), Total: checkTotal})
}

// zonesFromWire is the inverse of zonesToWire. There is at least one zone.
func zonesFromWire(wire []federation.ZoneCount) (zones []federation.ZoneCount, failing federation.Measure) {
	last := wire[len(wire)-1]
	if last.Zone != checkZone || last.Total != checkTotal || last.Ready > checkTotal {
		return wire, failing
	}
	if len(wire) > 1 {
		zones = wire[:len(wire)-1]
	}
	return zones, federation.Measure{Known: true, PerMille: uint16(checkTotal - last.Ready)} //nolint:gosec // bounded
}
