package fault

import (
	"context"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Dial connects to a peer gateway, as far as drills let it.
func (i *Injector) Dial(ctx context.Context, address string, c federation.ClusterName, gateway string) (net.Conn, error) {
	for {
		lost, refused, mended := i.dialling(way{c, gateway})
		switch {
		case refused:
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
		case lost < 1000:
			return i.dialDelayed(ctx, address, way{c, gateway}, lost)
		}
		// Nothing would come back. Who waits for that is let through when the fault ends.
		select {
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		case <-mended:
		}
	}
}

// dialDelayed connects as slowly as the link is.
func (i *Injector) dialDelayed(ctx context.Context, address string, peer way, lost uint16) (net.Conn, error) {
	if d := i.linkDelay(peer); d > 0 { // TCP's handshake
		if err := pause(ctx, d); err != nil {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		}
	}
	c, err := connect(ctx, address, lost)
	if err != nil {
		return nil, err
	}
	i.delay(c, peer)
	return c, nil
}

// dialling is what a new connection meets now, and what tells when a fault has ended.
func (i *Injector) dialling(w way) (lost uint16, refused bool, mended <-chan struct{}) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, h := range i.book.cuts(i.deps.Instance, w, federation.ServiceName{}) {
		refused = refused || h.Kind == federation.FaultRefuse
		lost = max(lost, loses(h.Fault))
	}
	if lost < sever.All && i.means != federation.MeansSocketFilter {
		lost = 0 // the other means begin once the tunnel stands
	}
	return lost, refused, i.mended
}

// mend tells those who wait that a fault has ended.
func (i *Injector) mend() {
	i.mu.Lock()
	close(i.mended)
	i.mended = make(chan struct{})
	i.mu.Unlock()
	i.deps.Mended()
}

// Expired says whether the certificates of a cluster's gateways count as run out.
func (i *Injector) Expired(c federation.ClusterName) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, r := range i.book.runs {
		if r.Fault.Kind != federation.FaultExpired || !r.broken() {
			continue
		}
		for _, cut := range r.Cuts {
			if cut.Cluster == c {
				return true
			}
		}
	}
	return false
}

// connect dials, and loses so many of a thousand packets. Package net is for that, and for names: it
// takes four times the system calls.
func connect(ctx context.Context, address string, lost uint16) (*socket.Conn, error) {
	if to, err := netip.ParseAddrPort(address); err == nil && to.Addr().Zone() == "" && lost == 0 {
		return socket.Dial(ctx, to, time.Hour) // ctx bounds it
	}
	var d net.Dialer
	if lost > 0 {
		d.Control = func(_, _ string, raw syscall.RawConn) error { return sever.Lose(raw, lost) }
	}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return socket.Adopt(c.(*net.TCPConn))
}
