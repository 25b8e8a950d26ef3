package gossip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// dialer opens authenticated connections to peers. It has no state of its own.
type dialer struct {
	*env
	peers       *peerSet
	dial        func(ctx context.Context, address string) (net.Conn, error)
	race        func(ctx context.Context, address string, connect func(context.Context, string) (net.Conn, error)) (net.Conn, error) // may be nil
	clientTLS   func(peer federation.ClusterName) *tls.Config
	peerCluster func(tls.ConnectionState) (federation.ClusterName, error)

	// carry and stream take the place of connections in simulations; see Deps.
	carry  func(to federation.ClusterName, kind byte, body []byte)
	stream func(to federation.ClusterName) (net.Conn, error)
}

// dialPeer tries the peer's addresses in turn and returns the first connection
// that has the right cluster at its end.
func (d *dialer) dialPeer(ctx context.Context, peer federation.ClusterName, kind byte) (*tls.Conn, error) {
	addresses := slices.DeleteFunc(d.peers.addressesOf(peer), outboundOnly)
	if len(addresses) == 0 {
		return nil, fmt.Errorf("no gateway address is known for cluster %s", peer)
	}
	var errs []error
	for _, a := range addresses {
		conn, err := d.dialAddress(ctx, peer, a, kind)
		if err == nil {
			d.metrics.dials.WithLabelValues(string(peer), "ok").Inc()
			return conn, nil
		}
		d.metrics.dials.WithLabelValues(string(peer), "error").Inc()
		errs = append(errs, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errors.Join(errs...)
}

func (d *dialer) dialAddress(ctx context.Context, peer federation.ClusterName, address string, kind byte) (_ *tls.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.DialTimeout+3*d.peers.distance(peer))
	defer cancel()
	conn, err := d.connect(ctx, peer, address)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = conn.NetConn().Close()
		}
	}()
	got, err := d.peerCluster(conn.ConnectionState())
	if err != nil {
		return nil, fmt.Errorf("identity of %s at %s: %w", peer, address, err)
	}
	if got != peer {
		d.metrics.refuse(refuseCluster)
		return nil, fmt.Errorf("the gateway at %s belongs to cluster %s, not to %s", address, got, peer)
	}
	if err := conn.SetWriteDeadline(time.Now().Add(d.cfg.DialTimeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(preamble(kind)); err != nil {
		return nil, fmt.Errorf("opening a gossip connection to %s at %s: %w", peer, address, err)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return conn, nil
}

// connect returns the first connection to one of the host's addresses that completes a handshake.
func (d *dialer) connect(ctx context.Context, peer federation.ClusterName, address string) (*tls.Conn, error) {
	if d.race == nil {
		return d.handshake(ctx, peer, address)
	}
	conn, err := d.race(ctx, address, func(ctx context.Context, at string) (net.Conn, error) { return d.handshake(ctx, peer, at) })
	if err != nil {
		return nil, err
	}
	return conn.(*tls.Conn), nil
}

func (d *dialer) handshake(ctx context.Context, peer federation.ClusterName, address string) (*tls.Conn, error) {
	raw, err := d.dial(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("dialing %s at %s: %w", peer, address, err)
	}
	conn := tls.Client(raw, d.clientTLS(peer))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("handshake with %s at %s: %w", peer, address, err)
	}
	return conn, nil
}
