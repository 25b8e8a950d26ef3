package routing_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// many is anyInputs with services of different exporters and a policy each.
func many(t *rapid.T) routing.Inputs {
	in := anyInputs(t)
	in.Policies, in.Exports = nil, map[federation.ServiceName][]federation.Export{}
	in.Locations = map[federation.ClusterName]federation.Location{"a": {Region: "r1"}, "b": {Region: "r2"}, "c": {Region: "r1"}}
	for i := range 4 {
		p := servicePort(i)
		in.Egress[p] = routing.EgressPort{Port: uint16(20001 + i)}
		for j, c := range []federation.ClusterName{"a", "b", "c", "d", "e"} {
			if rapid.Bool().Draw(t, "exports") {
				x := export(c, uint64(j))
				x.Service = p.Service
				in.Exports[p.Service] = append(in.Exports[p.Service], x)
			}
		}
		one := asks()
		one.Targets = []federation.ServiceName{p.Service}
		one.Spill.Dwell, one.Spill.Ramp = 3*time.Second, 4*time.Second
		one.Mode = rapid.SampledFrom([]federation.Mode{federation.ModeAutomatic, federation.ModeAutomatic, federation.ModeManual}).Draw(t, "mode")
		one.MaxRecordAge = rapid.SampledFrom([]time.Duration{0, 10 * time.Second}).Draw(t, "age")
		one.MaxAddedLatency = rapid.SampledFrom([]time.Duration{0, 0, 100 * time.Millisecond}).Draw(t, "latency")
		if rapid.IntRange(0, 3).Draw(t, "residency") == 0 {
			one.Residency = federation.Residency{DeniedRegions: []federation.Region{"r3"}, MaxPolicyAge: 20 * time.Second}
		}
		in.Policies = append(in.Policies, &federation.Policy{ID: federation.PolicyID{Name: p.Service.Name}, Order: uint64(i), PolicyVersion: one})
	}
	return in
}

func servicePort(i int) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprintf("s%d", i)}, Port: 80}
}

// say replaces one health record, as a gossip that hands out new maps does.
func say(t *rapid.T, in *routing.Inputs, p federation.ServicePort, load bool) {
	c := rapid.SampledFrom([]federation.ClusterName{"a", "b", "c", "d", "e"}).Draw(t, "of")
	in.Health = maps.Clone(in.Health)
	in.Health[c] = maps.Clone(in.Health[c])
	if in.Health[c] == nil {
		in.Health[c] = map[federation.ServicePort]federation.HeldRecord{}
	}
	r, held := in.Health[c][p]
	if !load || !held {
		was := r
		r = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: c, Port: p, Total: 4}}
		r.Ready = rapid.Uint32Range(0, 4).Draw(t, "ready")
		r.Capacity = r.Ready
		r = r.Follows(was)
	}
	r.Load = federation.Measure{Known: true, PerMille: rapid.Uint16Range(0, 1500).Draw(t, "load")}
	in.Health[c][p] = r
}

// legislate changes, ends or adds a policy, as the store's client does: in a new list, and what
// is new in it is another pointer.
func legislate(t *rapid.T, in *routing.Inputs) {
	all := slices.Clone(in.Policies)
	defer func() { in.Policies = all }()
	i := rapid.IntRange(0, len(all)).Draw(t, "policy")
	if i == len(all) {
		p := &federation.Policy{ID: federation.PolicyID{Namespace: "shop", Name: fmt.Sprint("new", i)}, Order: uint64(len(all) + 100)}
		if i > 0 {
			p.Order += all[i-1].Order
		}
		p.Targets, p.Generation = []federation.ServiceName{servicePort(0).Service}, 1
		all = append(all, p)
		return
	}
	p := *all[i]
	all[i] = &p
	switch rapid.IntRange(0, 7).Draw(t, "change") {
	case 0:
		all = slices.Delete(all, i, i+1)
	case 1:
		p.Generation++
	case 2:
		p.Hold = !p.Hold // of which no decision knows
	case 3:
		p.Spill.Floor = rapid.Uint16Range(0, 500).Draw(t, "floor")
	case 4:
		p.Generation++
		p.Regions = []federation.Region{"r2", "r3"}
	case 5:
		p.Scope = rapid.SampledFrom([]federation.PolicyScope{federation.ScopeName, federation.ScopeLabels, federation.ScopeNamespace, federation.ScopeFederation}).Draw(t, "scope")
		p.ID.Namespace, p.Labels = "shop", map[string]string{"pii": "yes"}
	case 6:
		p.Targets = []federation.ServiceName{servicePort(rapid.IntRange(0, 3).Draw(t, "target")).Service}
	case 7:
		p.Objectives.LatencyP99 = rapid.SampledFrom([]time.Duration{0, time.Second}).Draw(t, "promise")
		p.Residency = federation.Residency{DeniedRegions: rapid.SampledFrom([][]federation.Region{nil, {"r1"}, {"r2"}}).Draw(t, "denied")}
		p.MaxAddedLatency = rapid.SampledFrom([]time.Duration{0, 100 * time.Millisecond}).Draw(t, "latency")
	}
}

// trade changes who exports a service, or how.
func trade(t *rapid.T, in *routing.Inputs, svc federation.ServiceName) {
	list := slices.Clone(in.Exports[svc])
	in.Exports = maps.Clone(in.Exports)
	switch i := rapid.IntRange(0, len(list)).Draw(t, "export"); {
	case i == len(list):
		x := export(rapid.SampledFrom([]federation.ClusterName{"b", "c", "d"}).Draw(t, "exporter"), uint64(100+i))
		x.Service = svc
		if !slices.ContainsFunc(list, func(o federation.Export) bool { return o.Cluster == x.Cluster }) {
			list = append(list, x)
		}
	case rapid.Bool().Draw(t, "ends"):
		list = slices.Delete(list, i, i+1)
	default:
		list[i].Residency.DeniedRegions = rapid.SampledFrom([][]federation.Region{nil, {"r1"}, {"r2"}}).Draw(t, "export denies")
		list[i].EarlyData, list[i].Labels = !list[i].EarlyData, map[string]string{"pii": "yes"}
	}
	if in.Exports[svc] = list; len(list) == 0 {
		delete(in.Exports, svc)
	}
}

// Whatever happens, what is decided bit by bit is what Compute makes of everything.
func TestPropertyIncrementalIsNaive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := many(t)
		var router routing.Router
		var state routing.State
		var now time.Duration
		for range rapid.IntRange(1, 25).Draw(t, "rounds") {
			var news routing.News
			now += time.Duration(rapid.IntRange(1, 3000).Draw(t, "passes")) * time.Millisecond
			p := servicePort(rapid.IntRange(0, 3).Draw(t, "port"))
			switch rapid.IntRange(0, 11).Draw(t, "event") {
			case 0, 1, 2:
				say(t, &in, p, false)
				news.Ports = append(news.Ports, p)
			case 3:
				c := rapid.SampledFrom([]federation.ClusterName{"b", "c", "d"}).Draw(t, "of")
				if _, held := in.Health[c][p]; held {
					in.Health = maps.Clone(in.Health)
					in.Health[c] = maps.Clone(in.Health[c])
					r := in.Health[c][p]
					r.Load = federation.Measure{Known: true, PerMille: rapid.Uint16Range(0, 1500).Draw(t, "load")}
					in.Health[c][p] = r
				}
			case 4:
				in.Verdicts = maps.Clone(in.Verdicts)
				in.Verdicts["b"], in.Verdicts["c"] = in.Verdicts["c"], in.Verdicts["b"]
			case 5:
				in.Drains = nil
				if rapid.Bool().Draw(t, "drain") {
					in.Drains = []federation.Drain{{ID: federation.PolicyID{Name: "d"}, Region: "r2"}}
				}
			case 6:
				in.PolicyAge = time.Duration(rapid.IntRange(0, 40).Draw(t, "policy age")) * time.Second
			case 7, 8, 9:
				legislate(t, &in)
			case 10:
				trade(t, &in, p.Service)
			case 11:
				in.Egress = maps.Clone(in.Egress)
				if _, imported := in.Egress[p]; imported && rapid.Bool().Draw(t, "no longer") {
					delete(in.Egress, p)
				} else {
					in.Egress[p] = routing.EgressPort{Port: rapid.Uint16Range(20001, 20003).Draw(t, "egress port")}
				}
			}
			router.Update(in, news, now)
			router.Refresh(rapid.IntRange(0, 2).Draw(t, "refresh"))
			var want routing.Result
			want, state = routing.Compute(in, state, now)
			if d := cmp.Diff(want.Table, router.Table()); d != "" {
				t.Fatalf("at %s the table differs (-naive +incremental):\n%s", now, d)
			}
			got := router.Decisions()
			explained(t, &router)
			for port, d := range want.Decisions {
				w, _ := d.Winner()
				if g, _ := got[port].Winner(); g.Cluster != w.Cluster || len(got) != len(want.Decisions) {
					t.Fatalf("at %s %s is won by %s, want %s", now, port, g.Cluster, w.Cluster)
				}
			}
		}
	})
}

// explained: what is explained is what the table has, and each candidate that is out has a
// check that says so, and what would have to change.
func explained(t *rapid.T, router *routing.Router) {
	table := router.Table()
	for port := range router.Decisions() {
		d, _ := router.Explain(port)
		first := federation.ClusterName("")
		for _, tier := range table.Routes[port].Tiers {
			for _, target := range tier.Targets {
				if first == "" && target.Share > 0 {
					first = target.Cluster
				}
			}
		}
		if w, _ := d.Winner(); w.Cluster != first {
			t.Fatalf("%s is explained to be won by %q, and the table says %q", port, w.Cluster, first)
		}
		for _, c := range d.Candidates {
			refused := false
			for _, s := range d.Steps(c) {
				refused = refused || s.Outcome == routing.Out && s.Instead != ""
			}
			if refused == c.In {
				t.Fatalf("%s is in: %t, and its steps say otherwise: %+v", c.Cluster, c.In, d.Steps(c))
			}
		}
	}
}

func TestRouterDecidesOnlyWhatHasChanged(t *testing.T) {
	f := spilling(nil)
	var router routing.Router
	router.Update(f.in, routing.News{}, time.Hour)
	before, table := router.Changes(), router.Table()
	router.Update(f.in, routing.News{Ports: []federation.ServicePort{port}}, time.Hour+1)
	if router.Changes() != before {
		t.Error("nothing is new, and the router says that something changed")
	}
	f.ready("us-east", 1, 10)
	router.Update(f.in, routing.News{Ports: []federation.ServicePort{port}}, time.Hour+time.Minute)
	if router.Changes() == before || table.Routes[port].Tiers[0].Targets[0].Share != 1000 {
		t.Error("a table that was handed out has changed, or nothing has")
	}
}

// A policy costs the services that it speaks of a decision, and no other one.
func TestRouterDecidesAnewOnlyWhereAnotherPolicyHolds(t *testing.T) {
	in := world()
	in.Exports, in.Egress = map[federation.ServiceName][]federation.Export{}, map[federation.ServicePort]routing.EgressPort{}
	records := map[federation.ServicePort]federation.HeldRecord{}
	in.Health = map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{"us-east": records}
	for i := range 3 {
		p := servicePort(i)
		x := export("us-east", 1)
		x.Service = p.Service
		in.Exports[p.Service], in.Egress[p] = []federation.Export{x}, routing.EgressPort{Port: uint16(20001 + i)}
		records[p] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: "us-east", Port: p, Ready: 1, Total: 1}}
		one := &federation.Policy{ID: federation.PolicyID{Name: p.Service.Name}, Order: uint64(i + 1)}
		one.Targets = []federation.ServiceName{p.Service}
		in.Policies = append(in.Policies, one)
	}
	var router routing.Router
	router.Update(in, routing.News{}, time.Hour)
	for i, one := range []struct {
		name string
		edit func(*federation.Policy)
		want int
	}{
		{"nothing that a decision knows of", func(p *federation.Policy) { p.Hold = true }, 0},
		{"its rules", func(p *federation.Policy) { p.Generation++; p.MaxRecordAge = time.Minute }, 1},
		{"its service", func(p *federation.Policy) { p.Targets = []federation.ServiceName{servicePort(2).Service} }, 2}, // the earlier one of two decides
		{"its scope", func(p *federation.Policy) { p.Scope = federation.ScopeFederation }, 3},                           // s0 inherits beside its own
	} {
		load := federation.Measure{Known: true, PerMille: uint16(i + 1)} // what is decided anew shows it
		for p, r := range records {
			r.Load = load
			records[p] = r
		}
		in.Policies = slices.Clone(in.Policies)
		p := *in.Policies[1]
		one.edit(&p)
		in.Policies[1] = &p
		router.Update(in, routing.News{}, time.Hour+time.Second)
		fresh := 0
		for _, d := range router.Decisions() {
			if d.Candidates[0].Load == load {
				fresh++
			}
		}
		if fresh != one.want {
			t.Errorf("after a change of %s %d services were decided anew, want %d", one.name, fresh, one.want)
		}
	}
}

func TestARouteFollowsItsPolicysPriority(t *testing.T) {
	var router routing.Router
	for i, want := range []federation.Priority{"", federation.PriorityLow, federation.PriorityHigh} {
		in := spilling(func(r *federation.Rules) { r.Priority = want }).in
		in.Policies[0].Generation += int64(i)
		router.Update(in, routing.News{All: true}, time.Hour)
		if got := router.Table().Routes[port].Priority; got != want {
			t.Errorf("its class is %q, want %q", got, want)
		}
	}
}
