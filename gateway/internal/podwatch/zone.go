package podwatch

import (
	"math/rand/v2"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
)

// SetZone says where this gateway is; empty is unknown.
func (w *Watch) SetZone(zone federation.Zone) { w.zone.Store(&zone) }

// Preferred are the endpoints of the zone that the next call tries first, sorted; nil is no preference.
func (w *Watch) Preferred(served *table.Served) []string {
	if w == nil || len(served.Zones) == 0 {
		return nil
	}
	return served.DrawZone(*w.zone.Load(), rand.IntN)
}

// Near returns r such that it begins with a preferred endpoint, if there are any.
func (w *Watch) Near(served table.Served, r endpoint.Request) endpoint.Request {
	if preferred := w.Preferred(&served); len(preferred) > 0 {
		r.First = preferred[rand.IntN(len(preferred))]
	}
	return r
}
