//go:build bench

package consolebench

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// exporters is how many clusters export each service.
const exporters = 6

var regionNames = []federation.Region{
	"eu-west-1", "us-east-1", "us-west-2", "eu-central-1", "ap-south-1", "ap-northeast-1", "sa-east-1", "ca-central-1", "ap-southeast-1",
	"eu-north-1", "us-east-2", "us-west-1", "eu-west-2", "eu-west-3", "eu-south-1", "ap-southeast-2", "ap-northeast-2", "ap-east-1",
	"me-central-1", "af-south-1", "il-central-1", "ca-west-1", "eu-south-2", "ap-south-2", "mx-central-1",
}

// fleet is a made-up federation behind the engine's interface, seen from its first cluster.
type fleet struct {
	start   time.Time
	regions []federation.Region
	view    atomic.Pointer[reconcile.View]

	mu        sync.Mutex // guards what follows
	in        routing.Inputs
	router    routing.Router
	links     []federation.Leg
	failovers []reconcile.FailoverEvent
	// lost is the region that is down, and slow the one that has become twice as far.
	lost, slow federation.Region
	changed    time.Duration
}

// newFleet names the services by stem and a number.
func newFleet(regions []federation.Region, clusters, services int, stem string) *fleet {
	f := &fleet{start: time.Now(), regions: regions, in: routing.Inputs{
		Federation: "prod", Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{},
		Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{}, Egress: map[federation.ServicePort]routing.EgressPort{},
	}}
	var names []federation.ClusterName
	for i := range clusters {
		region := regions[i%len(regions)]
		name := federation.ClusterName(fmt.Sprintf("%s-%c", region, 'a'+i/len(regions)))
		names = append(names, name)
		f.in.Members[name], f.in.Health[name] = federation.Member{Name: name, Region: region}, map[federation.ServicePort]federation.HeldRecord{}
	}
	f.in.Self = names[0]
	random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // the same fleet in every run
	for i := range services {
		namespace := []string{"shop", "payments", "search", "media", "identity"}[i%5]
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: namespace, Name: fmt.Sprintf("%s-%03d", stem, i)}, Port: 80}
		f.in.Egress[port] = routing.EgressPort{Port: uint16(20000 + i)} //nolint:gosec // at most some thousands
		for order, n := range random.Perm(clusters - 1)[:min(exporters, clusters-1)] {
			name := names[n+1]
			f.in.Exports[port.Service] = append(f.in.Exports[port.Service], federation.Export{
				Cluster: name, Service: port.Service, Order: uint64(order + 1), Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}}, //nolint:gosec // positive
			})
			f.in.Health[name][port] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: name, Port: port, Ready: 8, Total: 8, Capacity: 8}}
		}
	}
	policy := &federation.Policy{ID: federation.PolicyID{Origin: f.in.Self, Namespace: "payments", Name: "default"}, Order: 1}
	policy.Objectives = federation.Objectives{Availability: 999_000, LatencyP99: 250 * time.Millisecond}
	for name := range f.in.Exports {
		if name.Namespace == "payments" {
			policy.Targets = append(policy.Targets, name)
		}
	}
	f.in.Policies = []*federation.Policy{policy}
	f.set("", "")
	return f
}

// roundTrip puts the regions on a spiral around the first.
func (f *fleet) roundTrip(a, b federation.Region) time.Duration {
	place := func(r federation.Region) (x, y float64) {
		i := float64(slices.Index(f.regions, r))
		return 32 * math.Sqrt(i) * math.Cos(2.4*i), 32 * math.Sqrt(i) * math.Sin(2.4*i)
	}
	ax, ay := place(a)
	bx, by := place(b)
	ms := 1.2 + math.Hypot(ax-bx, ay-by)
	if a == f.regions[0] && b == f.slow {
		ms *= 2
	}
	return time.Duration(ms * float64(time.Millisecond))
}

// set changes which region is lost and which is slow, and does a round.
func (f *fleet) set(lost, slow federation.Region) {
	f.mu.Lock()
	f.lost, f.slow, f.changed, f.links = lost, slow, time.Since(f.start), nil
	f.in.Verdicts = map[federation.ClusterName]federation.Verdict{}
	trips := map[[2]federation.Region]time.Duration{}
	for _, from := range f.in.Members {
		for _, to := range f.in.Members {
			pair := [2]federation.Region{from.Region, to.Region}
			if trips[pair] == 0 {
				trips[pair] = f.roundTrip(from.Region, to.Region)
			}
			l := federation.Leg{From: from.Name, To: to.Name, Up: true, RTT: trips[pair]}
			verdict := federation.Verdict{Kind: federation.Reachable, Cause: "its gateways answer", RTT: l.RTT}
			if to.Region == lost {
				l.Up, l.Down, l.RTT = false, true, 0
				verdict = federation.Verdict{Kind: federation.ClusterDown, Cause: "no cluster reaches its gateways, and its operator is silent"}
			}
			if from.Name != to.Name {
				f.links = append(f.links, l)
			}
			if from.Name == f.in.Self {
				f.in.Verdicts[to.Name] = verdict
			}
		}
	}
	f.mu.Unlock()
	f.round()
}

// round decides the routes, and publishes a View with traffic that follows them.
func (f *fleet) round() {
	f.mu.Lock()
	defer f.mu.Unlock()
	now, last := time.Since(f.start), f.view.Load()
	f.router.Update(f.in, routing.News{}, now)
	gateway := reconcile.GatewayView{Connected: true}
	gateway.Requests = table.Requests{}
	v := &reconcile.View{
		Configured: true, Leading: true, StoreSynced: true, Self: f.in.Self, Store: reconcile.StoreStatus{Connected: true}, Gossip: reconcile.GossipStatus{Running: true},
		Decisions: f.router.Decisions(), Table: table.Version{Sequence: f.router.Changes()}, Legs: f.links,
		Gateways: []reconcile.GatewayView{gateway}, Burns: map[federation.ServiceName]routing.Burn{},
	}
	for _, name := range slices.Sorted(maps.Keys(f.in.Members)) {
		verdict := f.in.Verdicts[name]
		verdict.Age = now - f.changed
		v.Members = append(v.Members, reconcile.MemberView{Member: f.in.Members[name], Self: name == f.in.Self, Verdict: verdict})
	}
	for port, d := range v.Decisions {
		gateway.Requests[port] = requests(d, f.in.Egress[port].Port%40)
		v.Burns[port.Service] = routing.Burn{Short: 0.2, Long: 0.1, Known: true}
	}
	v.Exports, v.Diagnoses = f.in.Exports, f.calls(v)
	if last != nil {
		f.noteFailovers(last, v)
	}
	v.Failovers = f.failovers
	f.view.Store(v)
}

// calls makes each service call two later ones, mostly of its own namespace. A few of those calls fail, or cross regions.
func (f *fleet) calls(v *reconcile.View) *diagnosis.Report {
	ports := slices.SortedFunc(maps.Keys(v.Decisions), federation.ServicePort.Compare)
	random := rand.New(rand.NewPCG(2, 2))
	out := &diagnosis.Report{Uncalled: diagnosis.Analysis{Cause: explain.CauseNone}, Pairs: map[federation.CallPair]table.PairCalls{}}
	for i, port := range ports {
		for range 2 {
			to, cluster := i+1+random.IntN(12), v.Self
			if random.IntN(12) == 0 {
				to = i + 1 + random.IntN(len(ports))
			}
			if to >= len(ports) {
				continue
			}
			if winner, _ := v.Decisions[ports[to]].Winner(); random.IntN(25) == 0 {
				cluster = winner.Cluster
			}
			stats := table.PairStats{Count: 10 << random.IntN(8)}
			if stats.Time = time.Duration(stats.Count) * 4 * time.Millisecond; random.IntN(40) == 0 {
				stats.Failed = stats.Count / 5
			}
			out.Pairs[federation.CallPair{Caller: port.Service, Port: ports[to]}] = table.PairCalls{PairStats: stats, Clusters: map[federation.ClusterName]table.PairStats{cluster: stats}}
		}
	}
	return out
}

func requests(d routing.Decision, perSecond uint16) map[federation.ClusterName]table.RequestStats {
	out := map[federation.ClusterName]table.RequestStats{}
	for _, c := range d.Candidates {
		if n := (uint32(perSecond) + 3) * uint32(c.Share) / 100; n > 0 {
			var stats table.RequestStats
			stats.Observe(c.Verdict.RTT+3*time.Millisecond, false)
			stats.Count, stats.Durations[slices.Index(stats.Durations[:], 1)] = n, n
			out[c.Cluster] = stats
		}
	}
	return out
}

// noteFailovers keeps the last 128 moves between two clusters, as the engine does.
func (f *fleet) noteFailovers(last, next *reconcile.View) {
	moved := map[[2]federation.ClusterName][]federation.ServicePort{}
	for port, d := range next.Decisions {
		from, _ := last.Decisions[port].Winner()
		if to, _ := d.Winner(); from.Cluster != to.Cluster {
			moved[[2]federation.ClusterName{from.Cluster, to.Cluster}] = append(moved[[2]federation.ClusterName{from.Cluster, to.Cluster}], port)
		}
	}
	all := slices.Clone(f.failovers)
	for ends, ports := range moved {
		e := reconcile.FailoverEvent{ID: 1, At: time.Now(), From: ends[0], To: ends[1], Cause: "Preferred", Ports: ports, Count: len(ports)}
		if len(all) > 0 {
			e.ID = all[len(all)-1].ID + 1
		}
		if kind := f.in.Verdicts[e.From].Kind; kind.Dead() {
			e.Cause = string(kind)
		}
		all = append(all, e)
	}
	f.failovers = all[max(0, len(all)-128):]
}

func (f *fleet) View() *reconcile.View { return f.view.Load() }

func (f *fleet) Explain(only func(federation.ServicePort) bool) (out []routing.Decision, err error) {
	for port, d := range f.View().Decisions {
		if only == nil || only(port) {
			out = append(out, d)
		}
	}
	return out, nil
}

func (f *fleet) Plan(plan.Change) (plan.Plan, error) { return plan.Plan{}, engine.ErrNotDecided }

func (f *fleet) Fleet() (routing.Fleet, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return routing.Fleet{Inputs: f.in, State: f.router.State(), Now: time.Since(f.start), Legs: f.links}, nil
}
