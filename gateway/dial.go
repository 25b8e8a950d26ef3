package gateway

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/internal/tlsconn"
	"github.com/causeway-mesh/causeway/gateway/internal/transit"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// dial connects to a peer gateway and proves both ends: through a relay, through the proxy, or at the first of
// its addresses that completes a handshake.
func (g *Gateway) dial(ctx context.Context, k tunnel.Key) (net.Conn, error) {
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		return g.drills.Dial(ctx, address, k.Cluster, k.Instance)
	}
	switch {
	case k.Via != "":
		return g.handshake(ctx, k, func() (net.Conn, error) { return transit.Dial(ctx, g.paths, g.Table(), k) })
	case federation.GatewayAddress{Address: k.Address}.OutboundOnly():
		return nil, errors.New("it only dials out, and its heartbeats do not arrive")
	case g.deps.Proxy.Takes(k.Address):
		return g.handshake(ctx, k, func() (net.Conn, error) { return g.hosts.Through(ctx, g.deps.Proxy, k.Address, connect) })
	}
	return g.hosts.RaceBoth(ctx, k.Address, g.secondIP(k), func(ctx context.Context, address string) (net.Conn, error) {
		return g.handshake(ctx, k, func() (net.Conn, error) { return connect(ctx, address) })
	})
}

// secondIP is a dual-stack peer gateway's other address; invalid is none.
func (g *Gateway) secondIP(k tunnel.Key) (ip netip.Addr) {
	gateways := g.Table().Peers[k.Cluster].Gateways
	if i := slices.IndexFunc(gateways, func(a federation.GatewayAddress) bool { return a.Instance == k.Instance && a.SecondIP != "" }); i >= 0 {
		ip, _ = netip.ParseAddr(gateways[i].SecondIP)
	}
	return ip
}

// handshake proves both ends of the connection that connect makes.
func (g *Gateway) handshake(ctx context.Context, k tunnel.Key, connect func() (net.Conn, error)) (net.Conn, error) {
	conn, err := connect()
	if err != nil {
		return nil, err
	}
	client, err := tlsconn.Client(ctx, conn, g.clientConfig(k))
	if err != nil {
		_ = conn.Close()
		if ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", tunnel.ErrHung, err)
		}
		return nil, err
	}
	return client, nil
}
