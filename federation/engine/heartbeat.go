package engine

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// silentAfter is how long a gateway may send no heartbeat before it gets no new clients: three
	// heartbeats. A wrong verdict costs two writes of each EndpointSlice, and no connection.
	silentAfter = 750 * time.Millisecond
	// heartbeatGap is how long no gateway may be heard before the operator suspects itself, and starts
	// to count anew. After a pause of its own it reads one gateway's heartbeats before another's.
	heartbeatGap = 600 * time.Millisecond
	// flapTime is how long a gateway stays out that falls silent again within that time, unless it is needed.
	flapTime = 30 * time.Second
)

// beat records a heartbeat, and marks the gateways whose own are overdue. It needs no timer: a
// gateway is only of use to mark while another one lives.
func (g *gatewayRegistry) beat(instance string, now time.Duration) (changed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now-g.heartbeat > heartbeatGap {
		g.hearing = now
	}
	g.heartbeat = now
	relieved := false // another gateway takes clients
	for name, one := range g.all {
		if name != instance && !one.Silent && one.Heartbeat != 0 && now-max(one.Heartbeat, g.hearing) > silentAfter {
			one.Silent, one.SilentSince, one.Flaps = true, now, one.SilentSince != 0 && now-one.SilentSince < flapTime
			g.all[name], changed = one, true
		}
		relieved = relieved || name != instance && !one.Silent && one.Connected && !one.Report.Draining
	}
	one, known := g.all[instance]
	if silent := relieved && heldOut(one, now); known {
		changed = changed || silent != one.Silent
		one.Heartbeat, one.Silent = max(now, 1), silent
		g.all[instance] = one
	}
	return changed
}

// heldOut says whether a gateway stays silent although it is heard.
func heldOut(g reconcile.Gateway, now time.Duration) bool {
	return g.Silent && g.Flaps && now-g.SilentSince < flapTime
}
