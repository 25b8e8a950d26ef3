//go:build !race

package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	neverTwoOpen = "never two open"

	promotionTick   = 100 * time.Millisecond
	promotionFaults = 3 * time.Minute
	promotionCalm   = time.Minute
)

// Three exporters with two gateways each live through promotions, partitions, restarts and clock jumps. The
// operators' step and the gateways' leases are production code; the store and the route feed are models.
func TestPromotions(t *testing.T) {
	from, to := uint64(1), *seeds
	if *seed > 0 {
		from, to = *seed, *seed
	}
	for s := from; s <= to; s++ {
		t.Run(fmt.Sprint("seed=", s), func(t *testing.T) {
			t.Parallel()
			w := newPromotionWorld(s)
			for ; w.now < promotionFaults+promotionCalm; w.now += promotionTick {
				w.tick()
				if open := w.open(); len(open) > 1 && w.fenced {
					t.Fatalf("at %s: %s: %v serve; exports: %v", w.now, neverTwoOpen, open, w.statements())
				}
			}
			if open := w.open(); !slices.Equal(open, []federation.ClusterName{w.active.Cluster}) || !w.fenced {
				t.Errorf("at the end: opens: %v serve, want %s; exports: %v", open, w.active.Cluster, w.statements())
			}
		})
	}
}

type promotionWorld struct {
	rand     *rand.Rand
	now      time.Duration
	clusters []*exportingCluster
	active   federation.Active
	stored   *policystore.State
	// fenced says that the first active cluster has been the only open one, with every exporter's statement made.
	fenced bool
	// later are messages and writes on their way.
	later []delayed
}

type delayed struct {
	at time.Duration
	do func()
}

// hostClock is a monotonic clock with an origin of its own, and a rate within 0.05 % of the true one.
type hostClock struct {
	origin time.Duration
	rate   float64
}

func (c hostClock) at(now time.Duration) time.Duration {
	return c.origin + time.Duration(float64(now)*c.rate)
}

type exportingCluster struct {
	name  federation.ClusterName
	clock hostClock
	wall  time.Time
	// The operator is down, and cut off from the store, until these moments.
	downUntil, cutUntil time.Duration

	state    *reconcile.State
	in       reconcile.Inputs
	saved    *policystore.State // for the next leader
	provenAt time.Duration
	writing  bool
	table    *table.Table
	gateways []*leasedGateway
}

type leasedGateway struct {
	name     string
	clock    hostClock
	cutUntil time.Duration // from its operator
	table    table.Table
	leases   table.Leases
}

func newPromotionWorld(seed uint64) *promotionWorld {
	w := &promotionWorld{rand: rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // a seeded world
	w.stored = &policystore.State{Revision: 1, Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{}}
	for i := range 3 {
		c := &exportingCluster{name: clusterName(i), wall: time.Unix(1e9, 0), gateways: []*leasedGateway{{name: "a", clock: w.clock()}, {name: "b", clock: w.clock()}}}
		w.stored.Members[c.name] = federation.Member{Name: c.name, Region: regionOf(i)}
		w.stored.Exports[serviceName(0)] = append(w.stored.Exports[serviceName(0)], federation.Export{
			Cluster: c.name, Service: serviceName(0), Ports: []federation.ExportedPort{{Port: servicePort(0).Port, Protocol: federation.TCP}},
		})
		w.clusters = append(w.clusters, c)
	}
	w.promote(federation.Active{Cluster: clusterName(0), Lease: 6 * time.Second})
	for _, c := range w.clusters {
		w.restart(c, 0)
	}
	return w
}

func (w *promotionWorld) upTo(d time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(d)))
}

func (w *promotionWorld) clock() hostClock {
	return hostClock{origin: time.Hour + w.upTo(1000*time.Hour), rate: 1 + (w.rand.Float64()-0.5)/1000}
}

// after delays a message: mostly a little, and among the faults sometimes for seconds.
func (w *promotionWorld) after(do func()) {
	delay := w.upTo(300 * time.Millisecond)
	if w.now < promotionFaults && w.rand.IntN(50) == 0 {
		delay = w.upTo(8 * time.Second)
	}
	w.later = append(w.later, delayed{w.now + delay, do})
}

func (w *promotionWorld) write(change func(*policystore.State)) {
	next := *w.stored
	next.Revision++
	next.ContentRevision = next.Revision
	change(&next)
	w.stored = &next
}

func (w *promotionWorld) promote(a federation.Active) {
	w.active = a
	w.write(func(s *policystore.State) {
		p := &federation.Policy{ID: federation.PolicyID{Origin: clusterName(0), Namespace: serviceName(0).Namespace, Name: "db"}, Order: 1}
		p.Generation, p.Targets, p.Active = int64(s.Revision), []federation.ServiceName{serviceName(0)}, a //nolint:gosec // small
		s.Policies = []*federation.Policy{p}
	})
}

// restart begins a leader term in a new process, which has only the saved copy of the store.
func (w *promotionWorld) restart(c *exportingCluster, down time.Duration) {
	c.clock, c.downUntil, c.table, c.writing = w.clock(), w.now+down, nil, false
	c.state = reconcile.NewState(reconcile.Config{Replica: "op"})
	c.in = reconcile.Inputs{
		Spec: &reconcile.Spec{Federation: fedName, Cluster: c.name}, Epoch: c.in.Epoch + 1, LeaderSince: c.clock.at(c.downUntil), Gateways: reconcile.Gateways{},
		Local: reconcile.Local{Egress: map[federation.ServicePort]routing.EgressPort{}, TCP: map[federation.ServiceName]map[uint16]reconcile.PortEndpoints{serviceName(0): nil}},
	}
	if c.saved != nil {
		kept := *c.saved
		kept.Kept, c.in.Store.State = true, &kept
	}
}

func (w *promotionWorld) tick() {
	if w.fenced && w.now < promotionFaults && w.rand.IntN(25) == 0 {
		w.disturb()
	}
	if w.now == promotionFaults {
		w.promote(federation.Active{Cluster: w.active.Cluster, Lease: w.active.Lease})
	}
	due := w.later
	w.later = nil
	for _, d := range due {
		if d.at <= w.now {
			d.do()
		} else {
			w.later = append(w.later, d)
		}
	}
	for _, c := range w.clusters {
		if w.now >= c.downUntil {
			w.watch(c)
			w.step(c)
		}
	}
	w.fenced = w.fenced || !slices.ContainsFunc(w.clusters, func(c *exportingCluster) bool {
		return c.saved == nil || slices.ContainsFunc(c.saved.Exports[serviceName(0)], func(x federation.Export) bool { return !x.Fence.IsSet() })
	})
}

func (w *promotionWorld) disturb() {
	c := w.clusters[w.rand.IntN(len(w.clusters))]
	g := c.gateways[w.rand.IntN(len(c.gateways))]
	switch w.rand.IntN(8) {
	case 0, 1:
		w.promote(federation.Active{Cluster: c.name, Lease: w.active.Lease, Paused: w.rand.IntN(5) == 0})
	case 2:
		w.promote(federation.Active{Cluster: w.active.Cluster, Lease: federation.MinActiveLease + w.upTo(7*time.Second)})
	case 3:
		c.cutUntil = w.now + w.upTo(20*time.Second)
	case 4:
		g.cutUntil = w.now + w.upTo(15*time.Second)
	case 5:
		w.restart(c, w.upTo(5*time.Second))
	case 6: // the gateway starts again with its saved table
		g.clock, g.leases = w.clock(), table.Leases{}.Under(&g.table)
	case 7:
		c.wall = c.wall.Add(w.upTo(48*time.Hour) - 24*time.Hour)
	}
}

// watch delivers the store's content with the moment at which it was asked for.
func (w *promotionWorld) watch(c *exportingCluster) {
	if c.in.Store.Client.Connected = w.now >= c.cutUntil; !c.in.Store.Client.Connected {
		return
	}
	state, asked, epoch := w.stored, c.clock.at(w.now), c.in.Epoch
	w.after(func() {
		client := &c.in.Store.Client
		if epoch != c.in.Epoch || w.now < c.cutUntil || client.Synced && asked < c.provenAt {
			return
		}
		c.in.Store.State, c.provenAt, client.Synced, client.Revision = state, asked, true, state.Revision
		if w.rand.IntN(30) == 0 {
			c.saved = state
		}
	})
}

func (w *promotionWorld) step(c *exportingCluster) {
	now := c.clock.at(w.now)
	for _, g := range c.gateways {
		switch last, known := c.in.Gateways[g.name]; {
		case w.now >= g.cutUntil:
			c.in.Gateways[g.name] = reconcile.Gateway{Report: table.GatewayReport{Instance: g.name, Applied: g.table.Version}, Connected: true, Heard: now}
		case known && last.Connected:
			last.Connected, last.Gone = false, now
			c.in.Gateways[g.name] = last
		}
	}
	c.in.Wall, c.in.Store.Asked, c.in.Store.Client.Age = c.wall.Add(w.now), now, now-c.provenAt
	out := c.state.Step(c.in, now, nil)
	if out.Table != nil {
		c.table = out.Table
	}
	for _, g := range c.gateways {
		if c.table != nil && w.now >= g.cutUntil {
			w.feed(g, c.table, out.Confirmed > 0, now-out.Confirmed)
		}
	}
	if statement, stated := out.View.Fences[serviceName(0)]; stated && c.in.Store.Client.Connected && !c.writing {
		w.publish(c, statement)
	}
}

func (w *promotionWorld) feed(g *leasedGateway, t *table.Table, confirmed bool, age time.Duration) {
	clock := g.clock
	at := clock.at(w.now) - age
	w.after(func() {
		if w.now < g.cutUntil || g.clock != clock {
			return
		}
		if held := g.table.Version; t.Version.Epoch > held.Epoch || t.Version != held && t.Version.Follows(held) {
			g.table, g.leases = *t, g.leases.Under(t)
		}
		if confirmed && t.Version == g.table.Version {
			g.leases = g.leases.Renewed(at)
		}
	})
}

// publish is the export controller and the store's writer. A write may land after its leader has gone.
func (w *promotionWorld) publish(c *exportingCluster, statement federation.Fence) {
	own := slices.Index(w.clusters, c)
	if c.in.Store.State.Exports[serviceName(0)][own].Fence == statement {
		return
	}
	c.writing = true
	w.after(func() {
		if c.writing = false; w.stored.Exports[serviceName(0)][own].Fence.Supersedes(statement) {
			return
		}
		w.write(func(s *policystore.State) {
			s.Exports = maps.Clone(s.Exports)
			s.Exports[serviceName(0)] = slices.Clone(s.Exports[serviceName(0)])
			s.Exports[serviceName(0)][own].Fence = statement
		})
	})
}

// open are the clusters of which a gateway would serve a connection now.
func (w *promotionWorld) open() (out []federation.ClusterName) {
	for _, c := range w.clusters {
		if slices.ContainsFunc(c.gateways, func(g *leasedGateway) bool {
			_, served := g.table.Served[servicePort(0)]
			return served && g.leases.Permits(servicePort(0), g.clock.at(w.now)) == nil
		}) {
			out = append(out, c.name)
		}
	}
	return out
}

func (w *promotionWorld) statements() (out []string) {
	for _, x := range w.stored.Exports[serviceName(0)] {
		out = append(out, fmt.Sprintf("%s: %s", x.Cluster, x.Fence))
	}
	return out
}
