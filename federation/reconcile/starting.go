package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// startLimit bounds a start, and uncalledStartLimit one of a gateway that no peer has dialled yet. A peer that only
	// dials out comes once the load balancer forwards to the new pod, for which config/clouds allows as long.
	startLimit, uncalledStartLimit = 3 * time.Minute, 10 * time.Minute
	// lendingDelay covers the second between two reports, and the 3 s after which a peer that a gateway
	// does not dial opens tunnels for it.
	lendingDelay = 5 * time.Second
)

// FollowStart updates Gateway.Starting after a gateway's report has replaced old. A start that has ended does
// not resume: a peer that fails or joins later takes no gateway out.
func (all Gateways) FollowStart(instance string, old Gateway) {
	g := all[instance]
	g.Starting, g.Started, g.Lagged = old.Starting, old.Started, old.Lagged
	// An established gateway that only is new to this operator has contacts already.
	if newStream := !old.Connected || old.Report.Local != g.Report.Local; newStream && len(g.contacts()) == 0 {
		g.Starting, g.Started = true, g.Heard
	}
	switch took := g.Heard - g.Started; {
	case !g.Starting:
	case took >= uncalledStartLimit, took >= startLimit && len(g.Report.Callers) > 0:
		g.Starting = false
	case all.aheadOf(g):
		g.Lagged = g.Heard
	default:
		g.Starting = g.borrows() && g.Heard-g.Lagged < lendingDelay
	}
	all[instance] = g
	if g.Report.Draining && old.inUse() {
		all.shareLoad()
	}
}

// shareLoad ends all starts unless most gateways are in use. A rollout would otherwise leave all clients to the last old one.
func (all Gateways) shareLoad() {
	var starting []string
	inUse := 0
	for name, g := range all {
		if g.inUse() {
			inUse++
		} else if g.Starting && g.Connected && g.Report.Applied.Epoch != 0 {
			starting = append(starting, name)
		}
	}
	if inUse > len(starting) {
		return
	}
	for _, name := range starting {
		g := all[name]
		g.Starting = false
		all[name] = g
	}
}

// aheadOf says whether a gateway in use has a route table or a contact that g lacks.
func (all Gateways) aheadOf(g Gateway) bool {
	own, isolated := g.contacts(), all.isolated(g.Heard)
	for other := range all.reporting(g.Heard) {
		if !other.inUse() || isolated[other.Report.Instance] {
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
		if p.State == table.PathUp {
			out[p.Cluster] = reached
		}
	}
	for _, p := range g.Report.Relayed {
		out[p.Cluster] = reached
	}
	return out
}

// borrows says whether the gateway depends on tunnels that a peer dials.
func (g Gateway) borrows() bool {
	contacts := g.contacts()
	return slices.ContainsFunc(g.Report.Paths, func(p table.PathReport) bool {
		return contacts[p.Cluster] == called || p.State == table.PathUp && federation.GatewayAddress{Address: p.Address}.OutboundOnly()
	})
}
