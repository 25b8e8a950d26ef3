package ingress

import (
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/internal/rules"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// reviewCaller judges a stream again whose opener has stated another caller.
func (g *Ingress) reviewCaller(s *tunnel.Stream) {
	c := rules.Call{Way: rules.Inbound, Port: s.Port(), Cluster: s.PeerCluster(), Caller: s.Caller(), Open: true}
	if err := g.deps.Calls.Rules.Authorize(g.deps.Table(), &c); err != nil {
		s.Reset(err)
	}
}

// stamped returns the connection to a pod as a client's bytes must reach it: with the caller header, if the
// access rules ask for it.
func (g *Ingress) stamped(pod *socket.Conn, c *call) tunnel.Local {
	if !g.deps.Calls.Stamps(&c.Grant) {
		return pod
	}
	port, cluster, caller, from := c.Port, c.Cluster, c.CurrentCaller, c.Stream
	return httpproxy.NewStampedConn(pod, cluster, caller, func(err error) {
		g.deps.Recorder.Refusals().Closed(telemetry.Ingress, port, cluster, caller(), telemetry.ReasonUnstampable)
		g.deps.Log.Debug("connection closed", "service", port.String(), "error", err)
		if from != nil {
			from.Reset(tunnel.ErrDenied) // before the failed write can count against the pod
		}
	})
}
