//go:build bench

package fleetbench

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// creditBudget is the memory from which the streams of a peer's gateway get credit.
const creditBudget = 16 << 20

// startGateway starts the ingress of the peer's n-th gateway, and its path to the measured gateway.
func (p *peer) startGateway(n int) error {
	listener, err := p.site.Listen("tcp", netip.AddrPortFrom(p.addr(n), 15443).String())
	if err != nil {
		return err
	}
	instance, began := fmt.Sprintf("gateway-%d", n), time.Now()
	now := func() time.Duration { return time.Since(began) }
	budget := tunnel.NewBudget(func() int64 { return creditBudget })
	paths, err := tunnel.NewSet(p.pathConfig(instance), tunnel.PathDeps{
		Dial:   func(ctx context.Context, k tunnel.Key) (net.Conn, error) { return p.dialTunnel(ctx, n, k.Address) },
		OnOpen: func(in *tunnel.Incoming) { _ = in.Nack(tunnel.Refused) }, Budget: budget, Now: now,
	})
	if err != nil {
		return err
	}
	cfg, routes := ingress.DefaultConfig(), p.table()
	cfg.Federation, cfg.Cluster, cfg.Instance, cfg.Drain = mesh.Federation, p.name, instance, time.Millisecond
	port, err := ingress.New(cfg, ingress.Deps{
		Table: func() *table.Table { return routes }, Permits: func(federation.ServicePort, federation.ClusterName) *table.Forbidden { return nil },
		Identity: p.gatewayID, Paths: paths, Budget: budget, Recorder: telemetry.New(prometheus.NewRegistry(), discard), Log: discard, Now: now,
	})
	if err != nil {
		return err
	}
	paths.Heat(nil) // the peer's own clients call nobody
	paths.Sync([]tunnel.Key{tunnel.KeyOf(homeName, p.fleet.home.gateway)})
	p.gateways = append(p.gateways, federation.GatewayAddress{Instance: instance, Address: listener.Addr().String()})
	p.fleet.run(paths.Run)
	p.fleet.run(func(ctx context.Context) error { return port.Run(ctx, listener) })
	return nil
}

// pathConfig has a gateway with one path probe it as often as a gateway with all paths would.
func (p *peer) pathConfig(instance string) tunnel.PathConfig {
	cfg := tunnel.DefaultPathConfig()
	cfg.Instance, cfg.Cluster = instance, p.name
	cfg.SparseAbove -= gatewaysPerPeer * (len(p.fleet.peers) - 1)
	return cfg
}

func (p *peer) dialTunnel(ctx context.Context, n int, address string) (net.Conn, error) {
	raw, err := p.site.DialFrom(ctx, "tcp", p.addr(n), address)
	if err != nil {
		return nil, err
	}
	home := identity.Members(mesh.Federation, identity.RoleGateway, isHome)
	conn := tls.Client(raw, p.gatewayID.ClientConfig(home, federation.GatewayServerName(mesh.Federation, homeName), federation.ALPNTunnel))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

// table admits the measured cluster, serves the peer's exports, and relays gossip to its member.
func (p *peer) table() *table.Table {
	t := &table.Table{
		Self: p.name, Federation: mesh.Federation,
		Peers:     map[federation.ClusterName]table.Peer{homeName: {Cluster: homeName, TrustDomain: trustDomain}},
		Served:    map[federation.ServicePort]table.Served{},
		Operators: []table.Operator{{Name: "operator", GossipAddress: p.gossipAddress, Leader: true}},
	}
	for _, port := range p.exports {
		t.Served[port] = table.Served{Port: port, Endpoints: []string{p.fleet.endpoint}}
	}
	return t
}
