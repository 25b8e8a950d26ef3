package gateway

import (
	"cmp"
	"context"
	"time"

	"github.com/causeway-mesh/causeway/gateway/internal/watchdog"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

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
