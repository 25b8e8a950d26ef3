package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/gossip"
)

// evidence gathers what our gateways, gossip and the store say of each other member.
func evidence(r *round, paths map[federation.ClusterName][]table.PathReport) map[federation.ClusterName]liveness.Evidence {
	out := make(map[federation.ClusterName]liveness.Evidence, len(paths))
	if r.Spec == nil {
		return out
	}
	hints, spokes := hintsByPeer(r.Peers.Hints, r.self), dialOutOnly(r.stored.Members)
	for name, m := range r.stored.Members {
		if name == r.self {
			continue
		}
		_, leased := r.stored.Presence[name]
		leased = leased && r.Store.Client.Connected // else we would not hear that the lease has ended
		witnesses := len(r.stored.Members) - 1
		if spokes[name] { // no other spoke can have a link to it, so none can tell whether it is down
			witnesses = len(r.stored.Members) - len(spokes)
			hints[name] = slices.DeleteFunc(hints[name], func(l federation.Leg) bool { return spokes[l.From] && spokes[l.To] })
		}
		out[name] = liveness.Evidence{
			Self: r.self, Others: witnesses, Paths: paths[name], Member: r.Peers.membership(name),
			Owner:        liveness.Owner{Age: r.Peers.silence(name), Slack: r.Peers.Members[name].Slack, APIServerLost: r.Peers.apiServerLost(m), LeaseLost: m.LeaseLost, Leased: leased},
			Unregistered: len(m.Gateways) == 0, Legs: hints[name], BothDialOut: spokes[name] && spokes[r.self],
		}
	}
	return out
}

// dialOutOnly returns the members that accept no connections.
func dialOutOnly(members map[federation.ClusterName]federation.Member) map[federation.ClusterName]bool {
	out := map[federation.ClusterName]bool{}
	for name, m := range members {
		if len(m.Gateways) > 0 && !slices.ContainsFunc(m.Gateways, func(g federation.GatewayAddress) bool { return !g.OutboundOnly() }) {
			out[name] = true
		}
	}
	return out
}

// silentPeers are the clusters from which none of our gateways hears anything.
func silentPeers(paths map[federation.ClusterName][]table.PathReport) map[federation.ClusterName]bool {
	out := map[federation.ClusterName]bool{}
	for name, reports := range paths {
		if liveness.AsksOthers(reports) {
			out[name] = true
		}
	}
	return out
}

// silence is the age of a leader's newest statement; negative if it was never heard. A cluster that
// exports nothing still sends heartbeats.
func (p *Peers) silence(name federation.ClusterName) time.Duration {
	if age, heard := p.Spoken[name]; heard {
		return age
	}
	return -1
}

// apiServerLost prefers gossip to the registration: it is newer, and needs no policy store.
func (p *Peers) apiServerLost(m federation.Member) bool {
	if answers, told := p.APIServers[m.Name]; told {
		return !answers
	}
	return m.APIServerLost
}

func (p *Peers) membership(name federation.ClusterName) liveness.Membership {
	m, ok := p.Members[name]
	if !ok {
		return liveness.MemberUnknown
	}
	return liveness.Membership(m.Status)
}

func alivePeers(r *round) (n int) {
	for name, m := range r.Peers.Members {
		if name != r.self && m.Status == gossip.Alive {
			n++
		}
	}
	return n
}

// hintsByPeer sorts links by the peer that they bear on: the others' links to it, and its own link to us.
func hintsByPeer(links []federation.Leg, self federation.ClusterName) map[federation.ClusterName][]federation.Leg {
	out := map[federation.ClusterName][]federation.Leg{}
	for _, l := range links {
		switch {
		case l.From == self:
		case l.To == self:
			out[l.From] = append(out[l.From], l)
		default:
			out[l.To] = append(out[l.To], l)
		}
	}
	return out
}
