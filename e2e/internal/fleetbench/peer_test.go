//go:build bench

package fleetbench

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

var discard = slog.New(slog.DiscardHandler)

// peer is another cluster, as far as the measured one can tell.
type peer struct {
	placement
	fleet *fleet
	site  *testbed.Site

	operatorID, gatewayID *identity.Source
	gossip                *gossip.Gossip
	gossipAddress         string
	gateways              []federation.GatewayAddress
}

// start returns once the peer listens, is registered, and has published its exports and their health.
func (p *peer) start(ctx context.Context) error {
	ca, err := p.fleet.mesh.Root().Intermediate(string(p.name) + " intermediate")
	if err != nil {
		return err
	}
	if p.operatorID, err = p.issue(ca, identity.RoleOperator); err != nil {
		return err
	}
	if p.gatewayID, err = p.issue(ca, identity.RoleGateway); err != nil {
		return err
	}
	if err := p.newGossip(); err != nil {
		return fmt.Errorf("preparing gossip: %w", err)
	}
	for n := range gatewaysPerPeer {
		if err := p.startGateway(n); err != nil {
			return fmt.Errorf("starting gateway %d: %w", n, err)
		}
	}
	if err := p.register(ctx); err != nil {
		return err
	}
	return p.joinGossip(ctx)
}

// issue makes an identity under the peer's intermediate, as cert-manager does.
func (p *peer) issue(ca *pki.Authority, role identity.Role) (*identity.Source, error) {
	id := identity.ID{TrustDomain: trustDomain, Federation: mesh.Federation, Cluster: p.name, Role: role}
	pair, err := ca.Issue(pki.Subject{CommonName: string(role), URIs: []string{id.String()}})
	if err != nil {
		return nil, err
	}
	source := identity.NewSource()
	if err := source.SetKeyPair(slices.Concat(pair.CertPEM, ca.CertPEM), pair.KeyPEM); err != nil {
		return nil, err
	}
	return source, source.SetBundle(trustDomain, p.fleet.mesh.Root().CertPEM)
}

// addr is one of the peer's own: a gateway limits connections by their source.
func (p *peer) addr(n int) netip.Addr { return p.site.Addr(byte(1+p.index), byte(1+n)) }

// dial connects from the peer's first address.
func (p *peer) dial(ctx context.Context, address string) (net.Conn, error) {
	return p.site.DialFrom(ctx, "tcp", p.addr(0), address)
}

func isHome(c federation.ClusterName, _ federation.TrustDomain) bool { return c == homeName }
