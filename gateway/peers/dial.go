package peers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/fault"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/tunnel/transit"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// Dialer connects to peer gateways.
type Dialer struct {
	Identity *identity.Source
	Rules    *rules.Rules
	// Paths lead to the relays.
	Paths  *tunnel.Set
	Drills *fault.Injector
	// Proxy leads to the peers that it takes; nil is none.
	Proxy *hostdial.Proxy
	Hosts hostdial.Dialer
}

// Run keeps the peers' hostnames resolved until ctx ends.
func (d *Dialer) Run(ctx context.Context) { d.Hosts.Keep(ctx, d.peerAddresses) }

// Dial connects to a peer gateway and proves both ends: through a relay, through the proxy, or at the first of
// its addresses that completes a handshake.
func (d *Dialer) Dial(ctx context.Context, k tunnel.Key) (net.Conn, error) {
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		return d.Drills.Dial(ctx, address, k.Cluster, k.Instance)
	}
	switch {
	case k.Via != "":
		return d.handshake(ctx, k, func() (net.Conn, error) { return transit.Dial(ctx, d.Paths, d.Rules.Table(), k) })
	case federation.GatewayAddress{Address: k.Address}.OutboundOnly():
		return nil, errors.New("it only dials out, and its heartbeats do not arrive")
	case d.Proxy.Takes(k.Address):
		return d.handshake(ctx, k, func() (net.Conn, error) { return d.Hosts.Through(ctx, d.Proxy, k.Address, connect) })
	}
	return d.Hosts.RaceBoth(ctx, k.Address, d.secondIP(k), func(ctx context.Context, address string) (net.Conn, error) {
		return d.handshake(ctx, k, func() (net.Conn, error) { return connect(ctx, address) })
	})
}

// secondIP is a dual-stack peer gateway's other address; invalid is none.
func (d *Dialer) secondIP(k tunnel.Key) (ip netip.Addr) {
	gateways := d.Rules.Table().Peers[k.Cluster].Gateways
	if i := slices.IndexFunc(gateways, func(a federation.GatewayAddress) bool { return a.Instance == k.Instance && a.SecondIP != "" }); i >= 0 {
		ip, _ = netip.ParseAddr(gateways[i].SecondIP)
	}
	return ip
}

// handshake proves both ends of the connection that connect makes.
func (d *Dialer) handshake(ctx context.Context, k tunnel.Key, connect func() (net.Conn, error)) (net.Conn, error) {
	conn, err := connect()
	if err != nil {
		return nil, err
	}
	client, err := socket.TLSClient(ctx, conn, d.clientConfig(k))
	if err != nil {
		_ = conn.Close()
		if ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", tunnel.ErrHung, err)
		}
		return nil, err
	}
	return client, nil
}

func (d *Dialer) peerAddresses() (out []string) {
	for _, k := range keys(d.Rules.Table()) {
		if !d.Proxy.Takes(k.Address) { // else the proxy resolves it
			out = append(out, k.Address)
		}
	}
	return out
}

// clientConfig admits the gateways of k's cluster, while that is a member.
func (d *Dialer) clientConfig(k tunnel.Key) *tls.Config {
	only := func(c federation.ClusterName, td federation.TrustDomain) bool {
		return c == k.Cluster && d.Rules.Member(c, td)
	}
	name := d.Rules.Table().Federation
	return d.Identity.ClientConfig(
		identity.Members(name, identity.RoleGateway, only),
		federation.GatewayServerName(name, k.Cluster), federation.ALPNTunnel)
}

// Untrusted tells identity errors, ours and the peer's alert, from network errors.
func Untrusted(err error) bool {
	if errors.Is(err, identity.ErrUntrusted) || errors.Is(err, identity.ErrForbidden) {
		return true
	}
	var op *net.OpError // crypto/tls wraps a received alert so
	return errors.As(err, &op) && op.Op == "remote error"
}
