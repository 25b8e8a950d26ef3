// Package peers keeps a gateway connected to the gateways of other clusters.
//
// It owns which direct and relayed paths exist and how warm they are, how a peer is dialled, and the wait of a new
// gateway for its callers. It leaves each path's tunnels and heartbeats to gateway/tunnel.
//
// Any goroutine may call any method; each Run is called once.
//
// Invariants:
//  1. The last plan is made with the latest table and the latest states of the paths in view.
package peers

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/tunnel/transit"
)

// transitEvery is how often relayed paths are planned without news. A peer that only dials out falls silent without any.
const transitEvery = 500 * time.Millisecond

// Deps are what a Planner works with.
type Deps struct {
	Table    func() *table.Table
	Paths    *tunnel.Set
	Ingress  *ingress.Ingress
	Recorder *telemetry.Recorder
	Log      *slog.Logger
	Now      func() time.Duration
	// Changed is told that there is news for the operator. It must not block.
	Changed func()
}

// Planner decides which paths a gateway keeps.
type Planner struct {
	deps  Deps
	moved chan struct{} // from pathsChanged to Run; buffer 1, full = already told

	mu      sync.Mutex // held for a plan
	heated  map[federation.ClusterName]tunnel.Heat
	transit transit.Planner
}

// NewPlanner starts nothing.
func NewPlanner(deps Deps) *Planner { return &Planner{deps: deps, moved: make(chan struct{}, 1)} }

// Run draws the conclusions from paths that have changed: once for all that change at
// the same moment, of which there are hundreds at the start.
func (p *Planner) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.moved:
			p.mu.Lock()
			p.heat()
			p.mu.Unlock()
			p.deps.Recorder.Suspect(p.alone())
		case <-p.nextTransit():
		}
		p.PlanRelays()
	}
}

// Sync follows the table that has replaced was.
func (p *Planner) Sync(was *table.Table) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.deps.Table()
	p.heat() // new paths know at once what they are wanted for
	p.syncPaths(t)
	p.heat()
	if !federation.SameMap(was.Peers, t.Peers) { // relays may have come or gone
		p.pathsChanged()
	}
}

// syncPaths keeps a path to each gateway of a table, and the relayed ones. The caller holds mu.
func (p *Planner) syncPaths(t *table.Table) {
	if p.deps.Paths.Sync(append(keys(t), p.transit.Keys()...)) {
		p.deps.Ingress.Offer()
	}
}

// PlanRelays adds relayed paths to the targets that no direct path leads to, and drops those that are no longer needed.
func (p *Planner) PlanRelays() {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.deps.Table()
	if p.transit.Update(t, p.deps.Paths, p.heated, p.deps.Now()) {
		p.syncPaths(t)
	}
	if len(p.transit.Keys()) > 0 {
		p.deps.Paths.Renew((*tunnel.Tunnel).CarrierEnds)
	}
}

// nextTransit tells when PlanRelays is due; never without a relay.
func (p *Planner) nextTransit() <-chan time.Time {
	for _, peer := range p.deps.Table().Peers {
		if peer.Transit {
			return time.After(transitEvery)
		}
	}
	return nil
}

func keys(t *table.Table) []tunnel.Key {
	var out []tunnel.Key
	for name, peer := range t.Peers {
		for i, gw := range peer.Gateways {
			if i == federation.MaxGatewaysPerCluster {
				break
			}
			out = append(out, tunnel.KeyOf(name, gw))
		}
	}
	return out
}

func (p *Planner) pathLog(k tunnel.Key) *slog.Logger {
	log := p.deps.Log.With("cluster", string(k.Cluster), "gateway", k.Instance, "address", k.Address)
	if k.Via != "" {
		return log.With("via", string(k.Via))
	}
	return log
}

// OnPath takes a path's new state.
func (p *Planner) OnPath(k tunnel.Key, state table.PathState, cause string) {
	p.pathLog(k).Info("path to peer gateway", "state", string(state), "cause", cause)
	if state == table.PathDown && k.Via == "" {
		p.deps.Ingress.Doubt(k.Cluster, k.Instance)
	}
	p.pathsChanged()
}

// OnDegraded takes the evidence against a path, which is empty once that carries well again.
func (p *Planner) OnDegraded(k tunnel.Key, evidence federation.Degradation) {
	log := p.pathLog(k)
	if evidence.Symptom == "" {
		log.Info("path to peer gateway is no longer degraded")
	} else {
		log.Warn("path to peer gateway is degraded", "symptom", string(evidence.Symptom), "percent", evidence.Here/10)
	}
	p.pathsChanged()
}

func (p *Planner) pathsChanged() {
	select {
	case p.moved <- struct{}{}:
	default:
	}
	p.deps.Changed()
}

// alone says whether at least two peers are known and none can be reached: the
// fault is most likely ours.
func (p *Planner) alone() bool {
	states := p.deps.Paths.States()
	for _, state := range states {
		if state == table.PathUp {
			return false
		}
	}
	return len(states) >= 2
}

// Ping returns unless a plan is stuck.
func (p *Planner) Ping() { watchdog.Pass(&p.mu) }
