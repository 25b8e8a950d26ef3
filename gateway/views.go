package gateway

import (
	"net"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/egress"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Settings are the limits and times in force.
type Settings struct {
	Gateway Config         `json:"gateway"`
	Egress  egress.Config  `json:"egress"`
	Ingress ingress.Config `json:"ingress"`
	// Memory is the part of the memory budget that is needed, 0 without a limit; from
	// 0.95 on nothing new is taken.
	Memory float64 `json:"memory"`
}

// Settings tells them; none of them is secret.
func (g *Gateway) Settings() Settings {
	s := Settings{Gateway: g.cfg, Egress: g.egress.Config(), Ingress: g.ingress.Config()}
	if g.deps.Room != nil {
		s.Memory = g.deps.Room.Memory.Use()
	}
	return s
}

// Accepted shows what peers have in hand here.
func (g *Gateway) Accepted() ([]ingress.View, ingress.Load) {
	return g.ingress.Views(), g.ingress.Load()
}

// Sockets are the listening sockets of this moment, for a successor.
func (g *Gateway) Sockets() []*net.TCPListener {
	out := g.egress.Listeners()
	if l, ok := g.deps.Listener.(*net.TCPListener); ok {
		out = append(out, l)
	}
	return out
}

// Settled says whether a gateway that is Ready also has its ports open and knows of each
// peer whether it can be reached: whether it can take another one's place.
func (g *Gateway) Settled() bool {
	ready, _ := g.Ready()
	if !ready || !g.egress.Synced() {
		return false
	}
	for _, state := range g.paths.States() {
		if state == table.PathUnknown {
			return false
		}
	}
	return true
}

// Paths shows every path to a peer gateway.
func (g *Gateway) Paths() []tunnel.View { return g.paths.Views() }

// Report is this gateway's evidence of the moment.
func (g *Gateway) Report() table.GatewayReport {
	tbl := g.Table()
	promised := func(p federation.ServicePort) time.Duration { return tbl.PortRoute(p).Promise }
	r := table.GatewayReport{
		Instance: g.cfg.Instance, Advertise: g.cfg.Advertise, Local: g.cfg.Local.String(), LocalIPs: g.cfg.localIPs(), Level: federation.CurrentLevel,
		Applied: tbl.Version, FailedPorts: g.egress.FailedPorts(),
		Draining: g.draining.Load() || g.Alive() != nil, // the operator sends neither clients nor peers to one that is about to be restarted
		Uses:     g.recorder.Ports().Uses(), Calls: g.recorder.Calls().Calls(promised), Drills: g.drills.Readings(),
		Obstacles: g.drills.Obstacles(), Faults: g.drills.Statuses(), Requests: g.recorder.Requests().Recent(), Degraded: g.egress.Degraded(),
	}
	r.Trust, r.Checks, r.Unsettled = g.sweeper.TrustReport(tbl), g.pods.Checks(), tbl.Unsettled()
	r.Ramps = tbl.Ramps(r.Unsettled, degraded.DefaultConfig().Ramp)
	r.Looks, r.CPU, r.Leased = g.looks.Results(), g.cpuReport(), g.rules.Leased()
	r.Pairs, r.Outliers, r.Pools = g.recorder.Requests().Pairs(), g.pods.Outliers(), g.egress.Pools()
	g.planner.Report(&r)
	return r
}
