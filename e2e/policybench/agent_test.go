//go:build bench

package policybench

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// agent is a cluster that follows the store and keeps a table, as the engine does: what
// holds in the cluster is found with its code, and a round begins when it would.
type agent struct {
	*observer
	store  *policystore.Store
	dirty  chan struct{} // capacity 1: OnChange sends, follow receives; full is enough
	state  atomic.Pointer[policystore.State]
	table  atomic.Pointer[table.Table]
	egress map[federation.ServicePort]routing.EgressPort
	self   federation.ClusterName
}

// agents starts n of them and waits until they have a table.
func agents(t *testing.T, e *realm, n int) (all []*agent, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for i := range n {
		a := newAgent(t, e, i)
		running.Go(func() { _ = a.store.Run(ctx) })
		running.Go(func() { a.follow(ctx) })
		all = append(all, a)
	}
	for _, a := range all {
		await(t, "an agent's first table", func() bool { return a.table.Load() != nil })
	}
	return all, func() { cancel(); running.Wait() }
}

func newAgent(t *testing.T, e *realm, i int) *agent {
	t.Helper()
	a := &agent{
		observer: newObserver(), dirty: make(chan struct{}, 1),
		egress: map[federation.ServicePort]routing.EgressPort{}, self: federation.ClusterName(fmt.Sprintf("agent-%03d", i)),
	}
	for j := range imports {
		a.egress[portOf(j)] = routing.EgressPort{Port: uint16(20_000 + j)} //nolint:gosec // a few
	}
	cfg := storeConfig(ownFederation, a.self, e.Members[0].Address)
	deps := e.deps(cfg)
	deps.OnChange = a.changed
	var err error
	a.store, err = policystore.New(cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func portOf(i int) federation.ServicePort {
	return federation.ServicePort{Service: serviceAt(i), Port: 80}
}

func (a *agent) changed(s policystore.State) {
	a.state.Store(&s)
	select {
	case a.dirty <- struct{}{}:
	default:
	}
}

func (a *agent) follow(ctx context.Context) {
	var (
		router   routing.Router
		holdings reconcile.Holdings
		pace     = engine.Pace{Settle: engine.DefaultConfig().Settle}
	)
	began := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.dirty:
		}
		pace.Begin(ctx)
		s := a.state.Load()
		holdings = holdings.Next(*s, s.Members[a.self])
		router.Update(routing.Inputs{
			Self: a.self, Federation: ownFederation, Members: s.Members, Exports: s.Exports, Policies: holdings.Followed, Egress: a.egress,
		}, routing.News{}, time.Since(began))
		table := router.Table()
		a.table.Store(&table)
		a.note(s.Revision)
		pace.End()
	}
}

func wait(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

// prefers is the region that the agent's table tries first for an import.
func (a *agent) prefers(i int) federation.Region {
	tiers := a.table.Load().Routes[portOf(i)].Tiers
	if len(tiers) == 0 {
		return ""
	}
	return tiers[0].Region
}
