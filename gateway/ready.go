package gateway

import (
	"cmp"
	"context"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Ready says whether the gateway can carry traffic: it has a valid identity and a
// table, and is neither stuck nor on its way out; and if not, in words, why.
func (g *Gateway) Ready() (bool, string) {
	if err := g.Alive(); err != nil {
		return false, err.Error()
	}
	_, expires, _ := g.deps.Identity.Own()
	switch {
	case g.draining.Load():
		return false, "draining"
	case !g.deps.Identity.Ready():
		return false, "waiting for the identity files tls.crt, tls.key and ca.crt"
	case !time.Now().Before(expires):
		return false, "the identity has expired at " + expires.UTC().Format(time.RFC3339) + ": is cert-manager renewing it?"
	case g.Table().Version.Epoch == 0:
		return false, "waiting for the first route table from an operator"
	}
	if at := g.rules.SavedAt(); at != nil {
		return true, "ok, with the route table saved at " + at.UTC().Format(time.RFC3339) + ": no operator has sent one yet"
	}
	return true, "ok"
}

// Available is Ready, and that another replica may be stopped because peers reach this one; see
// Config.PeerWait. It is the pod's readiness.
func (g *Gateway) Available() (bool, string) {
	ready, why := g.Ready()
	if ready && g.cfg.PeerWait > 0 && !g.waited.Load() {
		return false, "waiting up to " + g.cfg.PeerWait.String() + " for other clusters to connect to this gateway: does its load balancer forward to it yet?"
	}
	return ready, why
}

// awaitPeers ends the wait of Available. It is never taken up again: peers that fail later make no pod unready.
func (g *Gateway) awaitPeers(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-g.rules.Loaded():
		g.waited.Store(g.planner.AwaitCallers(ctx, g.cfg.PeerWait))
	}
}

// Alive says which part of the gateway has stopped making progress; nil is none. It never waits, and depends on no
// operator, peer or pod.
func (g *Gateway) Alive() error { return g.watchdog.Err() }

// watch runs the checks behind Alive.
func (g *Gateway) watch(ctx context.Context) {
	g.watchdog.Run(ctx, cmp.Or(g.cfg.watchdogTick, time.Second), g.deps.Log,
		watchdog.Check{Part: "the route table", Pass: func() { watchdog.Pass(g.rules.Locks()...); g.planner.Ping() }},
		watchdog.Check{Part: "the socket poller", Pass: socket.Ping},
		watchdog.Check{Part: "the egress", Pass: func() { g.egress.Ping(ctx) }},
		watchdog.Check{Part: "the ingress", Pass: g.ingress.Ping},
		watchdog.Check{Part: "the report on paths, targets and pods", Pass: func() { g.Report() }},
	)
}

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
