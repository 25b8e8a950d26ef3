package upstream

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/rules"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// KeyOf names the path to a candidate.
func KeyOf(cand balance.Candidate) tunnel.Key {
	k := tunnel.KeyOf(cand.Cluster, cand.Gateway)
	k.Via = cand.Via
	return k
}

func pathState(v tunnel.View) balance.Path {
	if v.NoDial && v.Idle+v.Shared == 0 {
		v.State = table.PathDown // it lives, but has nothing for a new client
	}
	return balance.Path{State: v.State, Draining: v.Draining, Suspect: v.Suspect, Full: v.Full, InFlight: v.Load(),
		Degraded: v.Degraded.Symptom != "", Quality: balance.Quality(v.Quality), Better: balance.Quality(v.Better), LastLate: balance.LastLate(v.LastLate)}
}

// relayed are the paths to a cluster through the relays that a port's residencies allow.
func (c *Connector) relayed(port federation.ServicePort, cluster federation.ClusterName) (out []balance.RelayedPath) {
	for _, v := range c.deps.Paths.Relayed(cluster) {
		if c.deps.Rules.Forbids(&rules.Call{Port: port, Cluster: cluster, Via: v.Via}) == nil {
			p := balance.RelayedPath{Gateway: federation.GatewayAddress{Instance: v.Instance, Address: v.Address}, Via: v.Via, Path: pathState(v)}
			p.Quality.RTT = v.RTT
			out = append(out, p)
		}
	}
	return out
}
