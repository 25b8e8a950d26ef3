package ingress

import "github.com/causeway-mesh/causeway/gateway/tunnel"

// dialler is the path to whoever has dialled a tunnel; nil if the table does not have it, or
// the tunnel has another purpose, is relayed, or has not said HELLO.
func (g *Ingress) dialler(t *tunnel.Tunnel, purpose tunnel.Purpose) *tunnel.Path {
	h, ok := t.Peer()
	if !ok || h.Purpose != purpose || t.Via() != "" {
		return nil
	}
	return g.deps.Paths.Find(h.Cluster, h.Instance) // the cluster is the certificate's
}

// offer gives a tunnel that takes a stream to the path of who has dialled it, for streams of ours.
func (g *Ingress) offer(t *tunnel.Tunnel) {
	if p := g.dialler(t, tunnel.ForData); p != nil {
		p.Adopt(t)
	}
}

// vouch tells the path of who has dialled a beat connection that its peer reaches us.
func (g *Ingress) vouch(t *tunnel.Tunnel) {
	if p := g.dialler(t, tunnel.ForBeats); p != nil {
		if p.PeerBeats(t); t.Err() != nil { // its end may have been told already
			p.PeerBeatsEnd(t)
		}
	}
}

// Offer does both with all tunnels, once there are new paths: a gateway may have dialled us before
// the table had it.
func (g *Ingress) Offer() {
	for _, t := range g.tunnelsNow() {
		g.vouch(t)
		g.offer(t)
	}
}
