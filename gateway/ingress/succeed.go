package ingress

import (
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// beatsReturn is how long the peers' beats have to find the successor before they are
	// asked for more.
	beatsReturn = 500 * time.Millisecond
	// dismissal bounds how long it takes to send all tunnels to the successor, at most one
	// every dismissEach: each costs both ends a handshake.
	dismissal, dismissEach = 3 * time.Second, 10 * time.Millisecond
	// lastOpens is how long what peers open while DRAIN is on its way is still served.
	lastOpens = time.Second
)

// Succeeded tells that another process has our address: peers shall find that one. Run's
// context ends next.
func (g *Ingress) Succeeded() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.succeeded = true
}

// handOver sends the peers to the successor, if there is one. Beats go first, so that
// nobody takes the address for dead; then one tunnel after another. Until all are told,
// whatever is opened is served.
func (g *Ingress) handOver() {
	g.mu.Lock()
	succeeded := g.succeeded
	g.mu.Unlock()
	if !succeeded {
		return
	}
	var data []*tunnel.Tunnel
	for _, t := range g.tunnelsNow() {
		if h, ok := t.Peer(); ok && h.Purpose == tunnel.ForBeats {
			t.Close(tunnel.ErrClosed)
		} else {
			data = append(data, t)
		}
	}
	if len(data) == 0 {
		return
	}
	time.Sleep(beatsReturn)
	each := min(dismissEach, dismissal/time.Duration(len(data)))
	for _, t := range data {
		g.sayDrain(t)
		time.Sleep(each)
	}
	time.Sleep(lastOpens)
}
