package gateway

import (
	"context"
	"time"
)

// clientsMoved is the least time without a new client that shows that kube-proxy sends them to other gateways.
const clientsMoved = 3 * time.Second

// leave tells everybody that we are going. It stops the front after ShutdownDelay or, up to MaxShutdownDelay,
// once no new client has come for half of that. A short pause proves nothing: kube-proxy picks gateways at random,
// each node and Service follows in its own time, and some are called only now and then.
func (g *Gateway) leave(stop context.CancelFunc) {
	g.draining.Store(true)
	g.feed.Poke()
	g.ingress.Announce()
	g.egress.Leave()
	began, quiet := g.now(), max(clientsMoved, g.cfg.MaxShutdownDelay/2)
	var look func()
	look = func() {
		t, passed := g.Table(), g.now()-began
		wait := min(quiet-min(g.egress.Idle(), passed), g.cfg.MaxShutdownDelay-passed)
		if imports := len(t.Routes) + len(t.PodRoutes); wait > 0 && imports > 0 {
			time.AfterFunc(wait, look)
			return
		}
		stop()
	}
	time.AfterFunc(g.cfg.ShutdownDelay, look)
}
