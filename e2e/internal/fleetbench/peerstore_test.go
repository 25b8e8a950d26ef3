//go:build bench

package fleetbench

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// exportsAtOnce lets the store's client write a peer's exports in batches.
const exportsAtOnce = 32

// register writes the peer's registration and exports. Its client then stops: 250 that followed the store
// would each verify and keep every export.
func (p *peer) register(ctx context.Context) (err error) {
	cfg := policystore.DefaultConfig()
	cfg.Federation, cfg.Cluster = mesh.Federation, p.name
	if cfg.TLS, cfg.Endpoints, err = p.fleet.mesh.StoreRoot(); err != nil {
		return err
	}
	store, err := policystore.New(cfg, policystore.Deps{Certificate: p.operatorID.Certificate, VerifyChain: p.operatorID.VerifyRested, Dial: p.dial})
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	running.Go(func() { cancel(store.Run(ctx)) })
	member := federation.Member{
		Name: p.name, Region: federation.Region(p.region.name), TrustDomain: trustDomain, InstanceID: string(p.name), Gateways: p.gateways, Epoch: 1,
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
