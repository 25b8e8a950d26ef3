package tunnel

import (
	"context"
	"net"
	"testing"
	"time"
)

// Three clients come at once, and the peer that we cannot dial has two tunnels here: it dials
// more as soon as they are used.
func TestClientWaitsForATunnelThatThePeerDials(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.PeerBeats(&Tunnel{})
		x.stallAll()
		time.Sleep(10 * time.Second) // beats are slow on a path without streams
		lent, end := x.lent()
		defer end()
		time.AfterFunc(DefaultPathConfig().DialTimeout/2, func() { x.path.Adopt(lent) })
		s, _, err := x.path.Open(x.t.Context(), Open{Port: sampleOpen.Port, Budget: time.Second})
		if err != nil || s.t != lent {
			t.Errorf("got %v, and not the lent tunnel", err)
		}
	})
}

// lent is a tunnel that the peer has dialled, until end.
func (x *fabric) lent() (t *Tunnel, end func()) {
	near, far := net.Pipe()
	t = New(near, Config{Instance: "gw", Cluster: "us", Peer: "peer", Budget: x.ours}, Hooks{}, x.now)
	peer := New(far, Config{Dialer: true, Instance: "gw", Cluster: "peer", Peer: "us", Budget: x.theirs}, Hooks{
		OnOpen: func(in *Incoming) { _ = in.Accept(0); _, _ = in.Relay(newSink()) },
	}, x.now)
	x.working.Go(func() { _ = t.Run(context.Background()) })
	x.working.Go(func() { _ = peer.Run(context.Background()) })
	return t, func() { t.Close(ErrClosed); peer.Close(ErrClosed) }
}

// A firewall that drops SYNs tells nothing: whoever waits for such a dial takes what the peer brings
// meanwhile.
func TestClientWaitsForNoDialThatVanishesWhenThePeerBringsATunnel(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.PeerBeats(&Tunnel{})
		x.stallAll()
		time.Sleep(10 * time.Second)
		x.handshake = func(ctx context.Context) error { wait(ctx, time.Hour); return ctx.Err() }
		x.setRefuse(nil)
		lent, end := x.lent()
		defer end()
		time.AfterFunc(100*time.Millisecond, func() { x.path.Adopt(lent) })
		began := x.now()
		s, _, err := x.path.Open(x.t.Context(), Open{Port: sampleOpen.Port, Budget: time.Second})
		if took := x.now() - began; err != nil || s.t != lent || took > 150*time.Millisecond {
			t.Errorf("after %s: %v, want the lent tunnel as soon as it is there", took, err)
		}
	})
}
