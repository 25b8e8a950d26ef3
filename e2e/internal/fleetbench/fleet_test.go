//go:build bench

package fleetbench

import (
	"context"
	"fmt"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/echo"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
)

// joinsAtOnce is how many peers join at the same time.
const joinsAtOnce = 8

// The nice values of the measured cluster's processes.
const measuredNice, controlPlaneNice = 10, 19

// fleet is the measured cluster among its peers.
type fleet struct {
	t     *testing.T
	mesh  *mesh.Mesh
	home  *home
	peers []*peer
	// endpoint is the HTTP server behind all exports.
	endpoint string
	lost     map[wan.Site]bool
	running  sync.WaitGroup // the world and the peers' parts, until the test's context ends
}

// newFleet installs the measured cluster, alone in its federation.
func newFleet(ctx context.Context, t *testing.T) *fleet {
	cfg := worldConfig()
	bin, err := testbed.FindBin()
	must(t, err)
	cfg.Bin, cfg.Dir = bin, t.TempDir()
	world, err := testbed.New(cfg, testbed.Deps{Host: host})
	must(t, err)
	server := httptest.NewServer(echo.Handler("peer"))
	t.Cleanup(server.Close)
	f := &fleet{t: t, endpoint: server.Listener.Addr().String(), lost: map[wan.Site]bool{}}
	t.Cleanup(f.running.Wait)
	f.run(world.Run)
	must(t, world.Start(ctx))

	f.mesh, err = mesh.New(world, bin)
	must(t, err)
	t.Cleanup(f.quoteLogs)
	f.mesh.ReplicaCount = 1
	f.mesh.Amend = func(c *testbed.Command) { c.Args = append(c.Args, "--pprof") }
	must(t, f.mesh.Install(t.Context(), ctx))
	f.home = newHome(f.mesh)
	f.lowerPriority(controlPlaneNice, f.home.cluster.APIServer, f.home.cluster.Etcd)
	f.lowerPriority(measuredNice, f.home.operatorPod().Process, f.home.gatewayPod().Process)
	return f
}

// lowerPriority lets processes give way to this one, which holds the peers and the links. Real peers have cores of their
// own. Starved ones fall silent, and the work that their failures cause keeps them starved.
func (f *fleet) lowerPriority(nice int, processes ...*testbed.Process) {
	for _, p := range processes {
		must(f.t, syscall.Setpriority(syscall.PRIO_PGRP, p.PID(), nice))
	}
}

// run keeps a part running until the test ends.
func (f *fleet) run(part func(context.Context) error) {
	f.running.Go(func() {
		if err := part(f.t.Context()); err != nil && f.t.Context().Err() == nil {
			f.t.Errorf("a part of the fleet has ended: %v", err)
		}
	})
}

func (f *fleet) quoteLogs() {
	if !f.t.Failed() {
		return
	}
	for _, p := range f.mesh.Processes() {
		f.t.Logf("the end of %s's log:\n%s", p.Name, p.Tail())
	}
}

// join starts the peers.
func (f *fleet) join(ctx context.Context, places []placement) error {
	for _, at := range places {
		f.peers = append(f.peers, &peer{placement: at, fleet: f, site: f.mesh.World.Site(string(at.region.name))})
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(joinsAtOnce)
	for _, p := range f.peers {
		group.Go(func() error {
			if err := p.start(ctx); err != nil {
				return fmt.Errorf("starting %s: %w", p.name, err)
			}
			p.reportLinks(f.lost)
			return nil
		})
	}
	return group.Wait()
}

// lose drops all packets of a region from the moment that it returns. The other peers report its clusters as down.
func (f *fleet) lose(r region) (time.Time, error) {
	at := time.Now()
	if err := f.mesh.World.WAN.Isolate(r.name, true); err != nil {
		return at, err
	}
	f.lost[r.name] = true
	for _, p := range f.peers {
		if !f.lost[p.region.name] {
			p.reportLinks(f.lost)
		}
	}
	return at, nil
}
