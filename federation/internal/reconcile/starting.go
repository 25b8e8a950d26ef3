package reconcile

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// startLimit bounds a start. A peer that only dials out comes once the load balancer forwards to the
// new pod, for which the chart's gateway.peerWaitSeconds allows as long.
const startLimit = 3 * time.Minute

// FollowStart updates Gateway.Starting after a gateway's report has replaced old. A start that has ended does
// not resume: a peer that fails or joins later takes no gateway out.
func (all Gateways) FollowStart(instance string, old Gateway) {
	g := all[instance]
	g.Starting, g.Started = old.Starting, old.Started
	// An established gateway that only is new to this operator has contacts already.
	if newStream := !old.Connected || old.Report.Local != g.Report.Local; newStream && len(g.contacts()) == 0 {
		g.Starting, g.Started = true, g.Heard
	}
	g.Starting = g.Starting && g.Heard-g.Started < startLimit && all.aheadOf(g)
	all[instance] = g

	// The rollout goes on. If new gateways stayed out, the last old one would get all clients.
	if g.Report.Draining && !old.Report.Draining {
		for name, other := range all {
			other.Starting = false
			all[name] = other
		}
	}
}

// aheadOf says whether a gateway in use has a route table or a contact that g lacks.
func (all Gateways) aheadOf(g Gateway) bool {
	own := g.contacts()
	for other := range all.reporting(g.Heard) {
		if !other.inUse() {
			continue
		}
		if g.Report.Applied.Epoch == 0 && other.Report.Applied.Epoch != 0 {
			return true
		}
		for peer, c := range other.contacts() {
			if c > own[peer] {
				return true
			}
		}
	}
	return false
}

// contact is how a gateway gets to a peer. More is better, and zero is not at all.
type contact uint8

const (
	called  contact = iota + 1 // the peer has dialled it, and may lend its tunnels
	reached                    // a path is up, directly or through a relay
)

func (g Gateway) contacts() map[federation.ClusterName]contact {
	out := map[federation.ClusterName]contact{}
	for _, peer := range g.Report.Callers {
		out[peer] = called
	}
	for _, p := range g.Report.Paths {
		if p.State == routing.PathUp {
			out[p.Cluster] = reached
		}
	}
	for _, p := range g.Report.Relayed {
		out[p.Cluster] = reached
	}
	return out
}
