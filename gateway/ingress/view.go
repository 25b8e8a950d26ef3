package ingress

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// View is one tunnel that a peer has dialled, for the admin endpoint.
type View struct {
	Cluster federation.ClusterName
	// Gateway is the peer's instance, empty until it has said HELLO.
	Gateway string
	Remote  string                 // where it comes from
	Via     federation.ClusterName `json:",omitempty"` // relays it
	Beats   bool                   // it carries no streams
	Busy    bool                   // it carries streams
}

// Load is what the ingress has in hand.
type Load struct {
	// Handshakes are connections that have not authenticated yet; Waiting those of them
	// that wait for a seat, or a turn at public-key work.
	Handshakes, Waiting int
	Tunnels, Streams    int
	Gossip              int
}

// Views lists the tunnels by cluster, gateway and address.
func (g *Ingress) Views() []View {
	g.mu.Lock()
	out := make([]View, 0, len(g.live))
	for t, id := range g.live {
		v := View{Cluster: id.Cluster, Via: t.Via(), Remote: t.Conn().RemoteAddr().String(), Busy: !t.Idle()}
		if h, ok := t.Peer(); ok {
			v.Gateway, v.Beats = h.Instance, h.Purpose == tunnel.ForBeats
		}
		out = append(out, v)
	}
	g.mu.Unlock()
	slices.SortFunc(out, func(a, b View) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Gateway, b.Gateway), cmp.Compare(a.Remote, b.Remote))
	})
	return out
}

// Load is what is in hand now.
func (g *Ingress) Load() Load {
	load := Load{Tunnels: g.tunnels.InUse(), Streams: g.limits.InUse()}
	load.Handshakes, load.Waiting, load.Gossip = g.port.Load()
	return load
}
