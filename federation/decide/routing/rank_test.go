package routing_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// state is how one exporter stands, as eu-west sees it.
type state struct {
	pods, path                  string
	failing, drained, forbidden bool
}

// scene is us-east and us-west, of which one may be the active cluster. The member hub relays.
type scene struct {
	of     map[federation.ClusterName]state
	active federation.ClusterName
}

func scenes() (all []scene) {
	var states []state
	for _, pods := range []string{"ready", "in a drained zone", "none"} {
		for _, path := range []string{"direct", "relayed", "cut"} {
			for n := range 8 {
				states = append(states, state{pods, path, n&1 != 0, n&2 != 0, n&4 != 0})
			}
		}
	}
	for _, east := range states {
		for _, west := range states {
			for _, active := range []federation.ClusterName{"", "us-west"} {
				all = append(all, scene{map[federation.ClusterName]state{"us-east": east, "us-west": west}, active})
			}
		}
	}
	return all
}

func (s scene) allows(c federation.ClusterName) bool {
	return !s.of[c].forbidden && (s.active == "" || s.active == c)
}

func (s scene) works(c federation.ClusterName) bool {
	return s.allows(c) && s.of[c].pods != "none" && s.of[c].path != "cut" && !s.of[c].failing
}

func (s scene) served() bool { return s.works("us-east") || s.works("us-west") }

// without is the scene once a cluster is lost.
func (s scene) without(lost federation.ClusterName) scene {
	s.of = maps.Clone(s.of)
	for c, x := range s.of {
		if c == lost || lost == "hub" && x.path == "relayed" {
			x.path = "cut"
			s.of[c] = x
		}
	}
	return s
}

func (s scene) inputs() routing.Inputs {
	in := ordered(func(p *federation.Policy) {
		p.Active.Cluster, p.Residency.DeniedRegions = s.active, []federation.Region{"forbidden"}
	})
	in.Members["hub"], in.Verdicts["hub"] = federation.Member{Name: "hub", Region: "hub", Transit: true}, federation.Verdict{Kind: federation.Reachable}
	in.Relays, in.Locations = map[federation.ClusterName][]federation.ClusterName{}, map[federation.ClusterName]federation.Location{}
	for c := range in.Members {
		in.Locations[c] = federation.Location{Region: map[bool]federation.Region{true: "forbidden", false: "allowed"}[s.of[c].forbidden]}
	}
	for c, x := range s.of {
		r := federation.HealthRecord{Cluster: c, Port: port, Total: 2, Failing: federation.Measure{Known: x.pods != "none"}}
		if x.pods == "ready" {
			r.Ready = 2
		}
		if x.pods == "in a drained zone" {
			in.Drains = append(in.Drains, federation.Drain{Cluster: c, Zone: "a"})
		}
		if x.pods != "none" {
			r.Capacity = 2
		}
		if x.failing {
			r.Failing.PerMille = 1000
		}
		if in.Health[c][port] = (federation.HeldRecord{HealthRecord: r}); x.drained {
			in.Drains = append(in.Drains, federation.Drain{ID: federation.PolicyID{Name: string(c)}, Cluster: c})
		}
		if x.path != "direct" {
			in.Verdicts[c] = federation.Verdict{Kind: federation.LinkDown}
		}
		if x.path == "relayed" {
			in.Relays[c] = []federation.ClusterName{"hub"}
		}
	}
	return in
}

// solve is where the calls go a minute after the inputs have changed.
func solve(before, after routing.Inputs) routing.Shares {
	result, st := routing.Compute(before, routing.State{}, time.Second)
	for now := time.Minute; now <= 2*time.Minute; now += 20 * time.Second {
		result, st = routing.Compute(after, st, now)
	}
	shares := routing.Shares{}
	for _, tier := range result.Table.Routes[port].Tiers {
		for _, target := range tier.Targets {
			if target.Share > 0 {
				shares[target.Cluster] = target.Share
			}
		}
	}
	return shares
}

// misrouted finds a scene whose calls go astray, if the solver gets what see makes of it.
func misrouted(see func(scene) routing.Inputs) error {
	all := scenes()
	for i, s := range all {
		shares := solve(see(all[i*7919%len(all)]), see(s))
		if s.served() && len(shares) == 0 {
			return fmt.Errorf("%+v: no target", s)
		}
		for c := range shares {
			if !s.allows(c) || s.served() && !s.works(c) {
				return fmt.Errorf("%+v: calls go to %s", s, c)
			}
		}
	}
	return nil
}

func TestIfAnAllowedClusterWorksCallsReachOne(t *testing.T) {
	if err := misrouted(scene.inputs); err != nil {
		t.Error(err)
	}
	blindToRelays := func(s scene) routing.Inputs { in := s.inputs(); in.Relays = nil; return in }
	if misrouted(blindToRelays) == nil {
		t.Error("a solver that ignores relays passes too")
	}
}

func TestSimulatePredictsWhatTheSolverDoesAfterTheLoss(t *testing.T) {
	for _, s := range slices.DeleteFunc(scenes(), func(s scene) bool { return !s.served() }) {
		for _, lost := range []federation.ClusterName{"us-east", "us-west", "hub"} {
			in, then := s.inputs(), s.without(lost)
			predicted := routing.Reroute{After: solve(in, in)} // unless it says otherwise
			for _, impact := range routing.Simulate(routing.Fleet{Inputs: in, Now: time.Minute}, []routing.Loss{{Cluster: lost}}, nil).Services {
				if i := slices.IndexFunc(impact.Callers, func(r routing.Reroute) bool { return r.Cluster == in.Self }); i >= 0 {
					predicted = impact.Callers[i]
				}
			}
			if got := solve(in, then.inputs()); predicted.Dark == then.served() || !predicted.Dark && !maps.Equal(predicted.After, got) {
				t.Fatalf("%+v without %s: predicted %+v, got %v", s, lost, predicted, got)
			}
		}
	}
}

func TestTheLossOfAnotherClustersOnlyRelayIsNotHarmless(t *testing.T) {
	in := world()
	in.Exports[checkout] = in.Exports[checkout][:1] // us-west
	in.Members["eu-west"] = federation.Member{Name: "eu-west", Region: "eu-west", Transit: true}
	f := routing.Fleet{Inputs: in, Legs: []federation.Leg{{From: "us-east", To: "us-west", Down: true}}}
	s := routing.Simulate(f, []routing.Loss{{Cluster: "eu-west"}}, nil)
	if !s.Broken() || !slices.Equal(s.Services[0].Broken, []string{"no cluster is left to serve us-east"}) {
		t.Errorf("%+v", s)
	}
}

func TestTheLossOfWhatMayBeTheOnlyWorkingZoneIsNotHarmless(t *testing.T) {
	for name, r := range map[string]federation.HealthRecord{
		"half fail":     {Ready: 2, Total: 2, Failing: federation.Measure{Known: true, PerMille: 500}, Zones: []federation.ZoneCount{{Zone: "a", Ready: 1, Total: 1}}},
		"it is drained": {Total: 2, Capacity: 1},
	} {
		in := world()
		in.Exports[checkout], in.Drains = in.Exports[checkout][:1], []federation.Drain{{Zone: "a"}}
		in.Health["us-west"][port] = federation.HeldRecord{HealthRecord: r}
		if s := routing.Simulate(routing.Fleet{Inputs: in}, []routing.Loss{{Zone: "a"}}, nil); !s.Broken() {
			t.Errorf("%s: %+v", name, s)
		}
	}
}
