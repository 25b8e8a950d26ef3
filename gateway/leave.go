package gateway

import (
	"context"
	"time"
)

// clientsMoved is how long no client must have connected to show that kube-proxy sends them to other gateways.
const clientsMoved = 3 * time.Second

// leave tells everybody that we are going. It stops the front after ShutdownDelay or, up to MaxShutdownDelay,
// once no new client comes.
func (g *Gateway) leave(stop context.CancelFunc) {
	g.draining.Store(true)
	g.feed.Poke()
	g.ingress.Announce()
	g.egress.Leave()
	latest := g.now() + g.cfg.MaxShutdownDelay
	var look func()
	look = func() {
		if wait := min(clientsMoved-g.egress.Idle(), latest-g.now()); wait > 0 {
			time.AfterFunc(wait, look)
			return
		}
		stop()
	}
	time.AfterFunc(g.cfg.ShutdownDelay, look)
}
