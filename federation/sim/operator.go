package sim

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// gatewayName is that of each cluster's one gateway.
	gatewayName = "gw"
	// An endpoint has this weight, and takes so many connections that each is a thousandth of its load.
	endpointWeight, endpointConnections = 10, 1000
)

// operator drives the production step for one leader, as federation/engine does. The world sets its
// inputs; its own goroutine takes the steps.
type operator struct {
	wake chan struct{} // the world sends; one pending round is enough
	// settings are the Spec before any charter.
	settings *reconcile.Spec

	mu    sync.Mutex
	state *reconcile.State
	in    reconcile.Inputs
	// wanted is the health that the endpoints and uses in the inputs stand for.
	wanted map[federation.ServicePort]federation.Health
	uses   map[federation.ServicePort]table.PortUse
	// stored is the cluster's copy of the store, last confirmed at confirmed.
	stored    *policystore.State
	confirmed time.Duration
	table     table.Table
}

func newOperator(w *World, cluster int, epoch uint64) *operator {
	o := &operator{
		wake:     make(chan struct{}, 1),
		state:    reconcile.NewState(reconcile.Config{Replica: "op", GatewayGrace: 15 * time.Second, LoadTimeout: 10 * time.Second}),
		in:       reconcile.Inputs{Epoch: epoch, LeaderSince: w.now()},
		settings: w.plan.spec(cluster),
	}
	o.in.Spec = o.settings
	if w.vigil == nil { // a quiet world imports nothing
		o.in.Local.Egress = w.egress
	}
	return o
}

// change alters the inputs, and asks for a round if alter says that they differ.
func (o *operator) change(alter func() bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if alter() {
		select {
		case o.wake <- struct{}{}:
		default:
		}
	}
}

// setHealth gives the operator endpoints and traffic from which it should derive this health.
func (o *operator) setHealth(wanted map[federation.ServicePort]federation.Health) {
	o.change(func() bool {
		o.wanted, o.uses = maps.Clone(wanted), map[federation.ServicePort]table.PortUse{}
		o.in.Local.TCP = map[federation.ServiceName]map[uint16]reconcile.PortEndpoints{}
		for port, h := range wanted {
			o.in.Local.TCP[port.Service] = map[uint16]reconcile.PortEndpoints{port.Port: {
				Ready: slices.Repeat([]string{"10.0.0.1:80"}, int(h.Ready)), Total: int(h.Total), Weight: endpointWeight, Connections: endpointConnections,
			}}
			o.uses[port] = table.PortUse{InFlight: h.Ready * uint32(h.Load.PerMille)}
		}
		o.applyWithdrawals()
		return true
	})
}

func (o *operator) setStore(c storeCopy) {
	o.change(func() bool {
		changed := o.stored != c.state || o.in.Store.Client.Connected != c.connected
		o.confirmed, o.in.Store.Client = c.confirmed, policystore.Status{Connected: c.connected, Synced: true}
		if o.stored != c.state {
			o.stored = c.state
			if c.state.Charter.Follows(o.in.Spec.Charter) {
				o.in.Spec = o.settings.Under(c.state.Charter)
			}
			o.applyWithdrawals()
		}
		return changed
	})
}

// applyWithdrawals takes the exports that have no health out of the operator's own copy of the store.
// Other clusters keep them, and so learn of a withdrawal from gossip alone.
func (o *operator) applyWithdrawals() {
	if o.stored == nil || o.wanted == nil {
		return
	}
	state := *o.stored
	state.Exports = maps.Clone(state.Exports)
	for i := range services {
		if _, exported := o.wanted[servicePort(i)]; !exported {
			own := func(x federation.Export) bool { return x.Cluster == o.in.Spec.Cluster }
			state.Exports[serviceName(i)] = slices.DeleteFunc(slices.Clone(state.Exports[serviceName(i)]), own)
		}
	}
	o.in.Store.State = &state
}

func (o *operator) setAPIServerLost(lost bool) {
	o.change(func() bool { o.in.APIServerLost = lost; return true })
}

func (o *operator) apiServerLost() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.in.APIServerLost || o.in.LeaseLost
}

func (o *operator) setLeaseLost(lost bool) {
	o.change(func() bool { o.in.LeaseLost, o.in.LeaseOverdue = lost, lost; return true })
}

func (o *operator) leaseLost() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.in.LeaseLost
}

// step takes one round. report is the gateway's, nil while it is not connected.
func (o *operator) step(exchange reconcile.Exchange, report *table.GatewayReport, now time.Duration) (reconcile.Output, thought) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch last, known := o.in.Gateways[gatewayName]; {
	case report != nil:
		report.Uses = o.uses
		o.in.Gateways = reconcile.Gateways{gatewayName: {Report: *report, Connected: true, Heard: now}}
	case known && last.Connected:
		last.Connected, last.Gone = false, now
		o.in.Gateways = reconcile.Gateways{gatewayName: last}
	}
	o.in.Store.Client.Age, o.in.Wall = now-o.confirmed, time.Now()
	t := thought{at: now, verdicts: map[federation.ClusterName]federation.Verdict{}, stored: o.stored}
	out := o.state.Step(o.in, now, func(a reconcile.Announcement) reconcile.Peers {
		peers := exchange(a)
		t.members = peers.Members
		peers.Links, peers.Estimate = nil, nil // only people read the latency matrix
		return peers
	})
	if out.Table != nil {
		o.table = *out.Table
	}
	t.policies = out.View.InForce()
	t.result = routing.Result{Table: o.table, Decisions: out.View.Decisions}
	for _, m := range out.View.Members {
		if !m.Self {
			t.verdicts[m.Name] = m.Verdict
		}
	}
	return out, t
}

// healthOf is what a cluster should say of a port with so many ready endpoints and this load.
func healthOf(ready, total uint32, load uint16) federation.Health {
	h := federation.Health{Ready: ready, Total: total, Capacity: endpointWeight * ready}
	if ready > 0 {
		h.Load = federation.Measure{Known: true, PerMille: load / 10 * 10} // it is reported in steps of 1 %
	}
	return h
}
