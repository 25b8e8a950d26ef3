//go:build bench

package fleetbench

import (
	"context"
	"crypto/x509"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// exportsAtOnce lets the store's client write a peer's exports in batches.
const exportsAtOnce = 32

// register starts the peer's store client, which then holds its presence, and writes its registration and exports.
func (p *peer) register(ctx context.Context) (err error) {
	cfg := policystore.DefaultConfig()
	cfg.Federation, cfg.Cluster = mesh.Federation, p.name
	if cfg.TLS, cfg.Endpoints, err = p.fleet.mesh.StoreRoot(); err != nil {
		return err
	}
	store, err := policystore.New(cfg, policystore.Deps{Certificate: p.operatorID.Certificate, VerifyChain: p.verifyOwn, Dial: p.dial})
	if err != nil {
		return err
	}
	p.fleet.run(store.Run)
	member := federation.Member{
		Name: p.name, Region: federation.Region(p.region.name), TrustDomain: trustDomain, InstanceID: string(p.name), Gateways: p.gateways, Epoch: 1,
		ReadsAdmissions: true, ReadsExportRules: true, ReadsRemovals: true, ReadsCharter: true, Fences: true,
	}
	if err := until(ctx, func() error { return store.Register(ctx, member) }); err != nil {
		return fmt.Errorf("registering: %w", err)
	}
	var group errgroup.Group
	group.SetLimit(exportsAtOnce)
	for _, port := range p.exports {
		export := federation.Export{
			Cluster: p.name, Service: port.Service, Properties: &federation.ServiceProperties{},
			Ports: []federation.ExportedPort{{Name: "tcp", Port: port.Port, Protocol: federation.TCP}},
		}
		group.Go(func() error {
			return until(ctx, func() error { _, err := store.PutExport(ctx, export); return err })
		})
	}
	return group.Wait()
}

// verifyOwn trusts only the peer itself. Otherwise each peer would verify and keep the exports of all.
func (p *peer) verifyOwn(chain []*x509.Certificate) (identity.ID, error) {
	if own, _, _ := p.operatorID.Own(); len(chain[0].URIs) != 1 || chain[0].URIs[0].String() != own.String() {
		return identity.ID{}, identity.ErrUntrusted
	}
	return p.operatorID.VerifyRested(chain)
}
