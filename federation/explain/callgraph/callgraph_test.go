package callgraph_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/callgraph"
)

// Each cluster is a region of its own. The standby answers, and has seen no call.
const home, standby federation.ClusterName = "us-east", "us-west"

func portOf(name string) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}
}

type world struct {
	fleet routing.Fleet
	rates federation.CallRates
}

func newWorld() *world {
	const trip = 66 * time.Millisecond
	in := routing.Inputs{
		Self: standby, Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{},
		Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{}, Locations: map[federation.ClusterName]federation.Location{},
		Verdicts: map[federation.ClusterName]federation.Verdict{home: {Kind: federation.Reachable, RTT: trip}},
	}
	for _, c := range []federation.ClusterName{home, standby} {
		in.Members[c], in.Locations[c] = federation.Member{Name: c, Region: federation.Region(c)}, federation.Location{Region: federation.Region(c)}
		in.Health[c] = map[federation.ServicePort]federation.HeldRecord{}
	}
	return &world{
		fleet: routing.Fleet{Inputs: in, Legs: []federation.Leg{{From: home, To: standby, Up: true, RTT: trip}}},
		rates: federation.CallRates{Ports: map[federation.ServicePort]float64{}, Pairs: map[federation.CallPair]float64{}},
	}
}

func (w *world) export(name string, clusters ...federation.ClusterName) {
	in, port := &w.fleet.Inputs, portOf(name)
	for _, c := range clusters {
		in.Exports[port.Service] = append(in.Exports[port.Service], federation.Export{Cluster: c, Service: port.Service, Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}}})
		in.Health[c][port] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: c, Port: port, Ready: 2, Total: 2}}
	}
}

func (w *world) call(from, to string, perSecond float64) {
	w.rates.Pairs[federation.CallPair{Caller: portOf(from).Service, Port: portOf(to)}] = perSecond
	w.rates.Ports[portOf(to)] += perSecond
}

func (w *world) predictor() *callgraph.Predictor {
	return callgraph.NewPredictor(callgraph.New(map[federation.ClusterName]federation.CallRates{home: w.rates}), w.fleet)
}

func (w *world) lose(l routing.Loss) explain.CallEffects {
	if e := w.predictor().OfLoss(routing.Simulate(w.fleet, []routing.Loss{l}, nil)); e != nil {
		return *e
	}
	return explain.CallEffects{}
}

func (w *world) plan(t *testing.T, c plan.Change) string {
	t.Helper()
	in := w.fleet.Inputs
	world := plan.World{Inputs: in, Published: in.Policies, Legs: w.fleet.Legs, Locations: in.Locations, InForce: func(federation.Member) []*federation.Policy { return in.Policies }}
	planned, err := plan.Make(world, c)
	if err != nil {
		t.Fatal(err)
	}
	if e := w.predictor().OfPlan(planned); e != nil {
		return fmt.Sprint(e.PulledApart, e.Residency)
	}
	return ""
}

func chain(back ...federation.ClusterName) *world {
	w := newWorld()
	w.export("front", home, standby)
	w.export("middle", home, standby)
	w.export("back", back...)
	w.call("front", "middle", 5)
	w.call("middle", "back", 100)
	return w
}

func TestAServiceBreaksThroughADependencyThatRunsOnlyAtHome(t *testing.T) {
	got := chain(home).lose(routing.Loss{Region: "us-east"}).BreaksThrough
	if len(got) != 2 || got[0].String() != "shop/front would break too, through shop/back, which its pods in us-west depend on (shop/front → shop/middle → shop/back)" {
		t.Error(got)
	}
	if got := chain(home, standby).lose(routing.Loss{Region: "us-east"}); len(got.BreaksThrough)+len(got.PulledApart) > 0 {
		t.Errorf("an application that moves as a whole: %+v", got)
	}
}

func TestAMoveNamesThePairsThatItPullsApart(t *testing.T) {
	const want = "shop/middle in us-east would call shop/back in us-west: 66 ms more for each call, 20 times a request, so up to 1.3 s"
	w, id := chain(home, standby), federation.PolicyID{Origin: standby, Name: "drain"}
	if got := fmt.Sprint(w.lose(routing.Loss{Cluster: home, Service: portOf("back").Service}).PulledApart); got != "["+want+"]" {
		t.Errorf("a loss: %s", got)
	}
	if got := w.plan(t, plan.Change{Drain: []federation.Drain{{ID: id, Cluster: home, Service: portOf("back").Service}}}); got != "["+want+"] []" {
		t.Errorf("a drain: %s", got)
	}
}

func TestANewResidencyRuleNamesTheCallsThatMayLeaveIt(t *testing.T) {
	resident := func(names ...string) plan.Change {
		p := federation.Policy{ID: federation.PolicyID{Origin: standby, Namespace: "shop", Name: "east"}}
		for _, name := range names {
			p.Targets = append(p.Targets, portOf(name).Service)
		}
		p.Residency.AllowedRegions = []federation.Region{"us-east"}
		return plan.Change{Apply: []federation.Policy{p}}
	}
	const want = "[] [shop/middle has a residency rule, and calls shop/back, which may be served in us-west, outside that rule]"
	if got := chain(home, standby).plan(t, resident("middle")); got != want {
		t.Error(got)
	}
	if got := chain(home, standby).plan(t, resident("middle", "back")); got != "" && got != "[] []" {
		t.Errorf("with a rule for both: %s", got)
	}
}

// The calls may have cycles.
func TestPropertyExactlyTheServicesThatReachALostOneBreak(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, n := newWorld(), rapid.IntRange(2, 12).Draw(t, "services")
		name, broken := func(i int) string { return fmt.Sprint("api-", i) }, map[int]bool{0: true}
		w.export(name(0), home)
		for i := 1; i < n; i++ {
			w.export(name(i), home, standby)
		}
		calls := rapid.SliceOfN(rapid.SliceOfN(rapid.IntRange(0, n-1), 2, 2), 1, 20).Draw(t, "calls")
		for range n {
			for _, c := range calls {
				w.call(name(c[0]), name(c[1]), 1)
				broken[c[0]] = broken[c[0]] || broken[c[1]]
			}
		}
		got := w.lose(routing.Loss{Region: "us-east"}).BreaksThrough
		for i := 1; i < n; i++ {
			if slices.ContainsFunc(got, func(b explain.BreakThrough) bool { return b.Service == "shop/"+name(i) }) != broken[i] {
				t.Fatalf("%s breaks: %v, but got %v", name(i), broken[i], got)
			}
		}
	})
}

// keep has a service follow others.
func (w *world) keep(name string, near ...string) {
	in := &w.fleet.Inputs
	p := &federation.Policy{ID: federation.PolicyID{Origin: standby, Namespace: "shop", Name: name}, Order: uint64(len(in.Policies)) + 1}
	p.Targets = []federation.ServiceName{portOf(name).Service}
	for _, dependency := range near {
		p.Near = append(p.Near, portOf(dependency).Service)
	}
	in.Policies = append(in.Policies, p)
}

func drainAtHome(name string) plan.Change {
	return plan.Change{Drain: []federation.Drain{{ID: federation.PolicyID{Origin: standby, Name: "drain"}, Cluster: home, Service: portOf(name).Service}}}
}

// The last service of a chain leaves home. The followers above it go along, up to the first service that is none.
func TestPropertyOnlyTheFirstServiceThatDoesNotFollowIsPulledApart(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		w, n := newWorld(), rapid.IntRange(2, 6).Draw(r, "services")
		name, want := func(i int) string { return fmt.Sprint("api-", i) }, ""
		w.export(name(n-1), home, standby)
		w.rates.Ports[portOf(name(0))] = 1
		for i := range n - 1 {
			w.export(name(i), home, standby)
			w.call(name(i), name(i+1), 1)
			if rapid.Bool().Draw(r, "follows") {
				w.keep(name(i), name(i+1))
			} else {
				want = fmt.Sprintf("shop/%s in us-east would call shop/%s in us-west: 66 ms more for each round trip", name(i), name(i+1))
			}
		}
		lost := w.lose(routing.Loss{Cluster: home, Service: portOf(name(n - 1)).Service})
		if fmt.Sprint(lost.PulledApart) != "["+want+"]" || len(lost.BreaksThrough) > 0 {
			r.Fatalf("a loss: %+v, want %q", lost, want)
		}
		if got := w.plan(t, drainAtHome(name(n-1))); got != "["+want+"] []" && got+want != "" {
			r.Fatalf("a drain: %s, want %q", got, want)
		}
	})
}

func TestAFollowerThatMovesAlongDoesNotBreak(t *testing.T) {
	w := chain(home, standby)
	w.rates.Ports[portOf("front")] = 5
	loss := routing.Loss{Cluster: home, Service: portOf("back").Service}
	w.fleet.Inputs.Exports[loss.Service][1].Audience = &federation.Audience{Restricted: true, Clusters: []federation.ClusterName{standby}}
	if got := w.lose(loss).BreaksThrough; len(got) != 2 {
		t.Errorf("where only the standby may call its own pods: %v", got)
	}
	w.keep("middle", "back")
	if got := w.lose(loss).BreaksThrough; len(got) > 0 {
		t.Errorf("once declared: %v", got)
	}
}

func TestAFollowerThatCannotFollowIsPulledApartAsDeclared(t *testing.T) {
	w := newWorld()
	w.export("middle", home)
	w.export("back", home, standby)
	w.call("middle", "back", 1)
	w.keep("middle", "back")
	if got := w.lose(routing.Loss{Cluster: home, Service: portOf("back").Service}).PulledApart; len(got) != 1 || !got[0].Declared {
		t.Errorf("a loss: %+v", got)
	}
	if got := w.plan(t, drainAtHome("back")); !strings.Contains(got, "in spite of its spec.near") {
		t.Errorf("a drain: %s", got)
	}
}
