//go:build bench

package fleetbench

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// gossipConfig has a member with one peer say as much to it as a member with all peers would.
func (p *peer) gossipConfig() gossip.Config {
	cfg, peers := gossip.DefaultConfig(), len(p.fleet.peers)
	cfg.Federation, cfg.Cluster, cfg.Epoch = mesh.Federation, p.name, 1
	cfg.ProbeInterval *= time.Duration(peers)
	cfg.ExchangeInterval *= time.Duration(peers)
	if peers > cfg.LargeAbove {
		cfg.LargeAbove = 0
	}
	return cfg
}

// newGossip prepares the peer's member, which listens behind its gateways.
func (p *peer) newGossip() error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	home := identity.Members(mesh.Federation, identity.RoleOperator, isHome)
	p.gossip, err = gossip.New(p.gossipConfig(), gossip.Deps{
		Listener: listener, Dial: p.dial, Certificate: p.operatorID.Certificate, Log: discard, Metrics: prometheus.NewRegistry(),
		ServerTLS: p.operatorID.ServerConfig(home, federation.ALPNGossip),
		ClientTLS: func(c federation.ClusterName) *tls.Config {
			return p.operatorID.ClientConfig(home, federation.SeatServerName(mesh.Federation, c), federation.ALPNGossip)
		},
		PeerCluster: clusterOf,
		// The handshake has verified the measured cluster, and the peer keeps nothing that it relays of others.
		VerifyChain: func(chain []*x509.Certificate) (federation.ClusterName, error) {
			return clusterOf(tls.ConnectionState{PeerCertificates: chain})
		},
	})
	p.gossipAddress = listener.Addr().String()
	return err
}

func clusterOf(cs tls.ConnectionState) (federation.ClusterName, error) {
	id, err := identity.PeerID(cs)
	return id.Cluster, err
}

// joinGossip runs the member, and publishes the health of the peer's exports once it has joined. A member asks for all
// records at its first two synchronizations. Joining and publishing are those two, so a later operator is not asked.
func (p *peer) joinGossip(ctx context.Context) error {
	p.gossip.SetPeers(map[federation.ClusterName][]string{homeName: {p.fleet.home.gateway.Address}})
	p.fleet.run(p.gossip.Run)
	err := until(ctx, func() error {
		if status := p.gossip.Members()[homeName].Status; status != gossip.Alive {
			return fmt.Errorf("%s is %s", homeName, status)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("joining gossip: %w", err)
	}
	health := map[federation.ServicePort]federation.Health{}
	for _, port := range p.exports {
		health[port] = federation.Health{Ready: endpointsPerExport, Total: endpointsPerExport, Capacity: endpointsPerExport}
	}
	p.gossip.Publish(health)
	return nil
}

// reportLinks publishes the peer's links to all other clusters, by name. They follow from the layout: the peer has
// none to measure.
func (p *peer) reportLinks(lost map[wan.Site]bool) {
	links := []federation.Leg{{To: homeName, Up: true, RTT: p.region.rtt}}
	for _, other := range p.fleet.peers {
		if down := lost[other.region.name]; other != p {
			links = append(links, federation.Leg{To: other.name, Up: !down, Down: down, RTT: time.Millisecond + (p.region.rtt - other.region.rtt).Abs()})
		}
	}
	p.gossip.PublishLegs(links)
}
