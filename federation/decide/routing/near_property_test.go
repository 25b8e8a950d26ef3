package routing_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

var (
	appServices = []string{"s0", "s1", "s2", "s3"}
	appClusters = []federation.ClusterName{"a1", "a2", "b1", "b2", "c1"}
	appRegions  = []federation.Region{"a", "b", "c"}
)

// anyApplication has orders, weights, entries for callers, fences, residency rules, access rules, drains and holds.
// Without cycles, a service is kept near only later ones.
func anyApplication(t *rapid.T, cycles bool) *application {
	a := &application{now: time.Hour, in: routing.Inputs{
		Self: rapid.SampledFrom(appClusters).Draw(t, "self"), Members: map[federation.ClusterName]federation.Member{},
		Locations: map[federation.ClusterName]federation.Location{}, Verdicts: map[federation.ClusterName]federation.Verdict{},
		Exports: map[federation.ServiceName][]federation.Export{}, Egress: map[federation.ServicePort]routing.EgressPort{},
		Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
	}}
	for _, c := range appClusters {
		a.in.Members[c], a.in.Locations[c] = federation.Member{Name: c, Region: federation.Region(c[:1])}, federation.Location{Region: federation.Region(c[:1])}
		a.in.Verdicts[c] = federation.Verdict{Kind: federation.Reachable}
	}
	for i, name := range appServices {
		for _, c := range appClusters {
			if rapid.IntRange(0, 4).Draw(t, "exports") < 4 {
				a.export(name, c)
			}
		}
		if all := a.in.Exports[appService(name)]; len(all) > 0 && rapid.IntRange(0, 4).Draw(t, "restricted") == 4 {
			all[0].Audience = &federation.Audience{Restricted: true, Clusters: appClusters[1:3]}
		}
		a.rule(name, anyRules(t, i, cycles))
	}
	for range rapid.IntRange(0, 6).Draw(t, "faults") {
		a.disturb(t)
	}
	return a
}

func anyRules(t *rapid.T, service int, cycles bool) (r federation.Rules) {
	for i, other := range appServices {
		if (cycles || i > service) && rapid.Bool().Draw(t, "near") {
			r.Near = append(r.Near, appService(other))
		}
	}
	regions, clusters := rapid.Permutation(appRegions).Draw(t, "regions"), rapid.Permutation(appClusters).Draw(t, "clusters")
	switch r.HoldAfter = time.Minute; rapid.IntRange(0, 9).Draw(t, "rules") {
	case 3:
		r.Regions, r.Unlisted = regions[:2], rapid.SampledFrom([]federation.Unlisted{"", federation.UnlistedNever}).Draw(t, "unlisted")
	case 4:
		r.Clusters = clusters[:3]
	case 5:
		r.Weights = []federation.RegionWeight{{Region: regions[0], Weight: 1}, {Region: regions[1], Weight: 3}, {Region: regions[2]}}
	case 6:
		r.ClusterWeights = []federation.ClusterWeight{{Cluster: clusters[0], Weight: 1}, {Cluster: clusters[1], Weight: 3}}
	case 7:
		r.Callers = []federation.CallerOrder{{From: federation.Wave{Clusters: clusters[:2]}, Regions: regions}}
	case 8:
		r.Active.Cluster = clusters[0]
	case 9:
		r.Residency.DeniedRegions = regions[:1]
	}
	if rapid.IntRange(0, 3).Draw(t, "reports") == 3 {
		r.Degraded = federation.DegradedReport
	}
	return r
}

// disturb changes pods, a health check, the drains or the holds.
func (a *application) disturb(t *rapid.T) {
	name, c := rapid.SampledFrom(appServices).Draw(t, "service"), rapid.SampledFrom(appClusters).Draw(t, "cluster")
	switch rapid.IntRange(0, 6).Draw(t, "event") {
	case 0, 1, 2:
		a.pods(name, c, rapid.Uint32Range(0, 2).Draw(t, "ready"), 0)
	case 3:
		a.pods(name, c, 2, 1000)
	case 4:
		a.in.Drains = append(slices.Clip(a.in.Drains), federation.Drain{ID: federation.PolicyID{Name: "d"}, Region: federation.Region(c[:1]), Service: appService(name)})
	case 5:
		a.in.Holds = federation.Holds{appService(name): {{Cluster: c}}}
	case 6:
		a.in.Drains, a.in.Holds = nil, nil
	}
}

func decisionsAt(in routing.Inputs, self federation.ClusterName) map[federation.ServicePort]routing.Decision {
	in.Self = self
	result, _ := routing.Compute(in, routing.State{}, time.Hour)
	return result.Decisions
}

// firstChoice is the first candidate of the best rank.
func firstChoice(d routing.Decision) (first routing.Candidate) {
	for _, c := range d.Candidates {
		if c.In && (!first.In || c.Demotion < first.Demotion) {
			first = c
		}
	}
	return first
}

// A cluster counts as near exactly if its own routing puts its own region first for each dependency.
func TestPropertyNearIsWhatTheClusterItselfDecides(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := anyApplication(t, false).in
		for port, d := range decisionsAt(in, in.Self) {
			for _, c := range d.Candidates {
				theirs, near, served := decisionsAt(in, c.Cluster), true, true
				for _, dependency := range d.Near {
					first := firstChoice(theirs[federation.ServicePort{Service: dependency, Port: 80}])
					near, served = near && first.Region == c.Region, served && first.Rank().Works()
				}
				if served && near != (c.Apart == nil) {
					t.Fatalf("for %s, %s is near by its own routing: %t; ours says %+v", port, c.Cluster, near, c.Apart)
				}
			}
		}
	})
}

// The list changes no target's eligibility or rank. It puts a near one first if one is among the best, and else changes nothing.
func TestPropertyNearOnlyOrdersTheBestTargets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := anyApplication(t, true).in
		usual := decisionsAt(withoutNear(in), in.Self)
		for port, d := range decisionsAt(in, in.Self) {
			best := firstChoice(d)
			among := func(c routing.Candidate) bool {
				return c.In && c.Demotion == best.Demotion && hasNoWeight(in, port, c) == hasNoWeight(in, port, best)
			}
			someWork := slices.ContainsFunc(d.Candidates, func(c routing.Candidate) bool { return among(c) && c.Rank().Works() })
			someNear := slices.ContainsFunc(d.Candidates, func(c routing.Candidate) bool { return among(c) && c.Apart == nil && (c.Rank().Works() || !someWork) })
			if winner, _ := d.Winner(); someNear && winner.Apart != nil {
				t.Fatalf("%s goes to %s, although a cluster of its rank is near", port, winner.Cluster)
			}
			for _, c := range d.Candidates {
				was := usual[port].Candidates[slices.IndexFunc(usual[port].Candidates, func(o routing.Candidate) bool { return o.Cluster == c.Cluster })]
				if c.In != was.In || c.Rank() != was.Rank() || c.Reason != was.Reason || c.Share > 0 && c.Demotion != best.Demotion || !someNear && (c.Share != was.Share || c.Tier != was.Tier) {
					t.Fatalf("%s with the list:\n%+v\nand without:\n%+v", port, c, was)
				}
			}
		}
	})
}

func withoutNear(in routing.Inputs) routing.Inputs {
	policies := in.Policies
	in.Policies = nil
	for _, p := range policies {
		plain := *p
		plain.Near = nil
		in.Policies = append(in.Policies, &plain)
	}
	return in
}

// hasNoWeight says whether a port's policy splits its calls, and gives a candidate none.
func hasNoWeight(in routing.Inputs, port federation.ServicePort, c routing.Candidate) bool {
	r := routing.Rule(in.Policies, port.Service, in.Exports[port.Service]).Rules()
	return len(r.Weights)+len(r.ClusterWeights) > 0 &&
		!slices.ContainsFunc(r.Weights, func(w federation.RegionWeight) bool { return w.Region == c.Region && w.Weight > 0 }) &&
		!slices.ContainsFunc(r.ClusterWeights, func(w federation.ClusterWeight) bool { return w.Cluster == c.Cluster && w.Weight > 0 })
}

// Two routers see one history, one of them without the lists. Residency rules and fences leave both the same targets, and
// the lists bring no call to a cluster that is held or drained or has no weight, where the other router needs none of these.
func TestPropertyNearBreaksNoOtherRule(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := anyApplication(t, true)
		var state routing.State
		for range rapid.IntRange(1, 20).Draw(t, "rounds") {
			a.disturb(t)
			a.now += time.Duration(rapid.IntRange(0, 120).Draw(t, "ticks")) * tick
			a.pass(tick)
			var usual routing.Result
			usual, state = routing.Compute(withoutNear(a.in), state, a.now)
			for port, d := range a.router.Decisions() {
				plain := usual.Decisions[port].Candidates
				for rule, breaks := range map[string]func(routing.Candidate) bool{
					"a hold":        func(c routing.Candidate) bool { return c.Held && c.Want > 0 },
					"a drain":       func(c routing.Candidate) bool { return c.Drain != federation.PolicyID{} && c.Want > 0 },
					"a weight of 0": func(c routing.Candidate) bool { return hasNoWeight(a.in, port, c) && c.Want > 0 },
				} {
					lastResort := func(c routing.Candidate) bool { return c.Demotion >= routing.RankDrained && c.Want > 0 }
					if slices.ContainsFunc(d.Candidates, breaks) && !slices.ContainsFunc(plain, breaks) && !slices.ContainsFunc(plain, lastResort) {
						t.Fatalf("near overrides %s of %s:\n%+v\nwithout it:\n%+v", rule, port, d.Candidates, plain)
					}
				}
				for _, c := range d.Candidates {
					was := plain[slices.IndexFunc(plain, func(o routing.Candidate) bool { return o.Cluster == c.Cluster })]
					if c.In != was.In || c.Demotion != was.Demotion || !c.In && c.Share > 0 || c.Behind && c.Yields != (was.Want > 0) {
						t.Fatalf("%s with the list:\n%+v\nand without:\n%+v", port, c, was)
					}
				}
			}
		}
	})
}

// All clusters agree on what is near, whatever their round trips and links.
func TestPropertyNearDependsOnNoViewpoint(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := anyApplication(t, true).in
		ours := decisionsAt(in, in.Self)
		in.Verdicts = map[federation.ClusterName]federation.Verdict{}
		for _, c := range appClusters {
			kind := rapid.SampledFrom([]federation.VerdictKind{federation.Reachable, federation.LinkDown, federation.ControlPlaneDown}).Draw(t, "verdict")
			in.Verdicts[c] = federation.Verdict{Kind: kind, RTT: time.Duration(rapid.IntRange(1, 300).Draw(t, "round trip")) * time.Millisecond}
		}
		for port, d := range decisionsAt(in, rapid.SampledFrom(appClusters).Draw(t, "other")) {
			for _, c := range d.Candidates {
				if !slices.ContainsFunc(ours[port].Candidates, func(o routing.Candidate) bool { return o.Cluster == c.Cluster && cmp.Equal(o.Apart, c.Apart) }) {
					t.Fatalf("for %s, %s finds %s %+v, and we do not", port, d.Consumer, c.Cluster, c.Apart)
				}
			}
		}
	})
}

// After any history, with cycles too, the router's table is Compute's, comes to rest, and rests where a new router would begin.
func TestPropertyFollowersNeitherLatchNorFlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := anyApplication(t, true)
		var state routing.State
		step := func(d time.Duration) {
			a.now += d - tick
			a.pass(tick)
			var want routing.Result
			want, state = routing.Compute(a.in, state, a.now)
			if got := a.router.Table().Routes; !maps.EqualFunc(want.Table.Routes, got, table.Route.Equal) {
				t.Fatalf("the table differs (-naive +incremental):\n%s", cmp.Diff(want.Table.Routes, got))
			}
		}
		for range rapid.IntRange(1, 20).Draw(t, "rounds") {
			if i := rapid.IntRange(0, 5*len(appServices)).Draw(t, "policy"); i < len(appServices) {
				a.rule(appServices[i], anyRules(t, i, true))
			} else {
				a.disturb(t)
			}
			step(time.Duration(rapid.IntRange(1, 120).Draw(t, "ticks")) * tick)
		}
		for range 30 {
			step(20 * time.Second)
		}
		changes := a.router.Changes()
		if a.pass(2 * time.Second); a.router.Changes() != changes {
			t.Fatal("the decisions still change")
		}
		for port, fresh := range decisionsAt(a.in, a.in.Self) {
			for i, c := range a.router.Decisions()[port].Candidates {
				const tolerated = 10 // routing does not move less than a hundredth
				if want := fresh.Candidates[i]; c.Cluster != want.Cluster || max(c.Share, want.Share)-min(c.Share, want.Share) >= tolerated {
					t.Fatalf("%s rests with %d at %s, and a new router has %d at %s", port, c.Share, c.Cluster, want.Share, want.Cluster)
				}
			}
		}
	})
}
