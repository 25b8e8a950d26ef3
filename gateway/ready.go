package gateway

import (
	"context"
	"time"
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
