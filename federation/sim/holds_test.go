//go:build !race

package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// The invariants of TestHolds.
const heldGetsNothing, releaseEnds = "a held cluster gets nothing", "a release ends the hold"

// TestHolds runs three leaders whose pods fail, who lose the store and are replaced, while an author edits and releases.
func TestHolds(t *testing.T) {
	from, to := uint64(1), *seeds
	if *seed > 0 {
		from, to = *seed, *seed
	}
	for s := from; s <= to; s++ {
		t.Run(fmt.Sprint("seed=", s), func(t *testing.T) {
			w := newHoldWorld(t, s)
			for range 2000 {
				w.disturb()
				w.tick()
			}
			for _, c := range w.clusters {
				c.down, c.cutOff = false, false
			}
			w.edit(1)
			for range 800 { // the longest dwell, and a ramp
				w.tick()
			}
			for _, c := range w.clusters {
				if winner, _ := c.view.Decisions[heldPort].Winner(); len(c.view.Holds) > 0 || winner.Cluster != clusterName(0) || winner.Share < 1000 {
					t.Errorf("at the end: %s: %s holds %v, and calls %s", releaseEnds, c.name, c.view.Holds, winner.Cluster)
				}
			}
			if w.holdsSeen == 0 {
				t.Error("nothing was ever held")
			}
		})
	}
}

var heldPort = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "cart"}, Port: 80}

type holdWorld struct {
	t         *testing.T
	random    *rand.Rand
	now       time.Duration
	stored    policystore.State
	clusters  []*holdCluster
	holdsSeen int
}

type holdCluster struct {
	name         federation.ClusterName
	state        *reconcile.State
	in           reconcile.Inputs
	view         *reconcile.View
	down, cutOff bool
	kept         federation.HoldRecord
	// known has the holds that it has made or read, with their release numbers.
	known map[federation.ClusterName]uint32
}

func newHoldWorld(t *testing.T, seed uint64) *holdWorld {
	w := &holdWorld{t: t, random: rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // seeded
	policy := &federation.Policy{ID: federation.PolicyID{Origin: clusterName(0), Namespace: "shop", Name: "cart"}, Order: 1}
	policy.Targets, policy.HoldAfter = []federation.ServiceName{heldPort.Service}, 5*time.Second
	w.stored = policystore.State{
		Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{},
		Presence: map[federation.ClusterName]federation.Presence{}, Policies: []*federation.Policy{policy},
	}
	for i := range 3 {
		c := &holdCluster{name: clusterName(i), known: map[federation.ClusterName]uint32{}}
		c.in.Spec = &reconcile.Spec{Cluster: c.name, Region: regionOf(i)}
		c.in.Local.Egress = map[federation.ServicePort]routing.EgressPort{heldPort: {Port: 20000}}
		w.replaceLeader(c)
		w.clusters, policy.Clusters = append(w.clusters, c), append(policy.Clusters, c.name)
		w.stored.Members[c.name] = federation.Member{Name: c.name, Region: regionOf(i), Gateways: []federation.GatewayAddress{{Instance: "gw", Address: "gw:1"}}}
		export := federation.Export{Cluster: c.name, Service: heldPort.Service, Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}}}
		w.stored.Exports[heldPort.Service] = append(w.stored.Exports[heldPort.Service], export)
	}
	w.edit(0)
	w.tick()
	return w
}

func (w *holdWorld) replaceLeader(c *holdCluster) {
	c.state = reconcile.NewState(reconcile.Config{LoadTimeout: 10 * time.Second})
	c.in.Epoch, c.in.LeaderSince, c.in.Local.Holds = c.in.Epoch+1, w.now, &reconcile.KeptHolds{}
}

func (w *holdWorld) edit(release uint32) {
	p := *w.stored.Policies[0]
	p.Generation, p.Revision, p.Release = p.Generation+1, p.Revision+1, p.Release+release
	w.stored.Policies, w.stored.ContentRevision = []*federation.Policy{&p}, p.Revision
}

func (w *holdWorld) disturb() {
	switch c := w.clusters[w.random.IntN(3)]; w.random.IntN(120) {
	case 0, 1, 2:
		c.down = true
	case 3, 4, 5, 6, 7, 8, 9:
		c.down = false
	case 10, 11:
		c.cutOff = !c.cutOff
	case 12, 13:
		w.replaceLeader(c)
	case 14:
		w.edit(0)
	case 15:
		w.edit(1)
	}
}

func (w *holdWorld) gossip(self *holdCluster) reconcile.Exchange {
	peers := reconcile.Peers{News: map[federation.ClusterName]gossip.News{}}
	for _, c := range w.clusters {
		record, pods := federation.HealthRecord{Cluster: c.name, Port: heldPort, Total: 1}, reconcile.PortEndpoints{Total: 1}
		if !c.down {
			record.Ready, pods.Ready = 1, []string{"10.0.0.1:80"}
		}
		if c == self {
			c.in.Local.TCP = map[federation.ServiceName]map[uint16]reconcile.PortEndpoints{heldPort.Service: {80: pods}}
		} else {
			peers.News[c.name] = gossip.News{All: true, Records: map[federation.ServicePort]federation.HeldRecord{heldPort: {HealthRecord: record}}}
		}
	}
	return func(reconcile.Announcement) reconcile.Peers { return peers }
}

func (w *holdWorld) tick() {
	w.now += 250 * time.Millisecond
	for _, c := range w.clusters {
		if !c.cutOff {
			c.in.Store.State = new(w.stored)
		}
		if w.now-c.in.LeaderSince == time.Second {
			c.in.Local.Holds = &reconcile.KeptHolds{Epoch: c.in.Epoch, Record: c.kept}
		}
		exchange := w.gossip(c)
		out := c.state.Step(c.in, w.now, exchange)
		c.view, c.kept, w.stored.Presence = out.View, *cmp.Or(out.View.HoldRecord, &c.kept), maps.Clone(w.stored.Presence)
		if w.stored.Presence[c.name] = out.Presence; c.cutOff {
			delete(w.stored.Presence, c.name)
		}
		if out.View.Table.Epoch == c.in.Epoch {
			w.check(c)
		}
	}
}

// check judges a leader whose tables are in force.
func (w *holdWorld) check(c *holdCluster) {
	read, all := c.in.Store.State, slices.Clone(c.view.Holds[heldPort.Service])
	for _, p := range read.Presence {
		for _, g := range p.Moves.Holds {
			all = append(all, g.Hold)
		}
	}
	for _, h := range all {
		c.known[h.Cluster] = max(c.known[h.Cluster], h.Release)
	}
	maps.DeleteFunc(c.known, func(_ federation.ClusterName, release uint32) bool { return release < read.Policies[0].Release })
	w.holdsSeen += len(c.known)
	anotherWorks := slices.ContainsFunc(w.clusters, func(o *holdCluster) bool { _, held := c.known[o.name]; return !held && !o.down })
	for _, target := range c.view.Decisions[heldPort].Candidates {
		switch _, held := c.known[target.Cluster]; {
		case held && anotherWorks && target.Share > 0:
			w.t.Fatalf("at %s: %s: %s gives %s a share of %d", w.now, heldGetsNothing, c.name, target.Cluster, target.Share)
		case !held && target.Held:
			w.t.Fatalf("at %s: %s: %s still holds %s", w.now, releaseEnds, c.name, target.Cluster)
		}
	}
}
