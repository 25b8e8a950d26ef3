package routing_test

import (
	"maps"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAFollowerServesItsOwnDwellTime(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["middle"].Spill.Dwell = 2 * time.Minute })
	for _, ready := range []uint32{0, 2} {
		a.pass(time.Minute)
		a.pods("middle", "us-east", ready, 0)
		a.pods("back", "us-east", ready, 0)
	}
	a.pass(119*time.Second, func() { a.wantHome(t, "during middle's dwell time", 0, 0, a.home("back")) })
	a.pass(22*time.Second, a.returnsLast(t))
	a.wantHome(t, "after it and two ramps", 1000, 1000, 1000)
}

func TestADependencyInAThirdRegionEndsNoDwellTime(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["middle"].Spill.Dwell = 2 * time.Minute })
	a.export("middle", "eu-west")
	a.export("back", "eu-west")
	for _, kept := range []uint16{600, 0} { // the health check spills a part of the calls to eu-west
		a.pass(5 * time.Minute)
		a.pods("middle", "us-east", 2, kept)
	}
	a.pass(time.Second)
	before := a.home("middle")
	a.pods("back", "us-west", 0, 0)
	if a.pass(time.Minute); before == 1000 || a.home("middle") != before {
		t.Errorf("during its dwell time, middle has gone from %d to %d at home", before, a.home("middle"))
	}
}

// A policy may keep calls at a cluster that fails them. That is no reason to bring more there.
func TestNoFollowerMovesToAClusterThatFailsIt(t *testing.T) {
	for name, fault := range map[string]func(*application){
		"a failing check that is only reported": func(a *application) { a.pods("middle", "us-west", 2, 1000) },
		"a dead link that keeps its target": func(a *application) {
			a.in.Verdicts = maps.Clone(a.in.Verdicts)
			a.in.Verdicts["us-west"] = federation.Verdict{Kind: federation.LinkDown}
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newChain(func(r map[string]*federation.Rules) {
				r["middle"].Degraded, r["middle"].OnPartition = federation.DegradedReport, federation.PartitionKeep
			})
			fault(a)
			a.pass(time.Minute)
			a.pods("back", "us-east", 0, 0)
			a.pass(time.Minute, func() { a.wantHome(t, "after the loss of back", 1000, 1000, 0) })
		})
	}
}

func TestNearnessLiftsNoWeightOfZero(t *testing.T) {
	for name, split := range map[string]federation.Rules{
		"of a region":  {Weights: []federation.RegionWeight{{Region: "us-east", Weight: 1}, {Region: "us-west"}}},
		"of a cluster": {ClusterWeights: []federation.ClusterWeight{{Cluster: "us-east", Weight: 1}, {Cluster: "us-west"}}},
		"left out":     {ClusterWeights: []federation.ClusterWeight{{Cluster: "us-east", Weight: 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newChain(func(r map[string]*federation.Rules) {
				r["middle"].Weights, r["middle"].ClusterWeights = split.Weights, split.ClusterWeights
			})
			for _, ready := range []uint32{0, 2, 0} {
				a.pods("back", "us-east", ready, 0)
				a.pass(3*time.Second, func() {
					if got := a.home("middle"); got != 1000 {
						t.Fatalf("middle keeps %d of its calls at home", got)
					}
				})
			}
			a.pods("middle", "us-east", 0, 0)
			a.pass(tick)
			a.wantHome(t, "without middle's own pods", 0, 0, 0)
		})
	}
}

// middle prefers us-east, us-west and eu-west in that order, and back runs in all three. Its pods in us-west fail the check.
func TestNearnessPutsNoFailingClusterBeforeOneThatWorks(t *testing.T) {
	for name, rules := range map[string]federation.Rules{"Report": {Degraded: federation.DegradedReport}, "Manual": {Mode: federation.ModeManual}} {
		for _, failing := range []uint16{1000, 800} {
			a := newChain(func(r map[string]*federation.Rules) {
				r["middle"].Degraded, r["middle"].Mode, r["middle"].Regions = rules.Degraded, rules.Mode, []federation.Region{"us-east", "us-west", "eu-west"}
			})
			for _, service := range []string{"front", "middle", "back"} {
				a.export(service, "eu-west")
			}
			a.pods("middle", "us-west", 2, failing)
			a.pass(time.Minute)
			wantAllAt := func(when string, want federation.ClusterName) {
				t.Helper()
				for _, service := range []string{"middle", "front"} {
					d := a.router.Decisions()[appPort(service)]
					if winner, _ := d.Winner(); winner.Cluster != want || winner.Share != 1000 {
						t.Errorf("%s, with %d failing, %s: %s has %d at %s, want all at %s; %s", name, failing, when, service, winner.Share, winner.Cluster, want, d.Follows())
					}
				}
			}
			a.pods("back", "us-east", 0, 0)
			a.pass(time.Minute)
			wantAllAt("after the loss of back", "eu-west")
			a.pods("middle", "us-west", 2, 0)
			a.pass(2 * time.Minute)
			wantAllAt("after the check passes again", "us-west")
		}
	}
}

func TestAFailingFirstChoiceThatIsNearKeepsItsCalls(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["middle"].Degraded = federation.DegradedReport })
	a.export("middle", "eu-west")
	a.export("back", "eu-west")
	a.pods("middle", "us-east", 2, 1000)
	a.pods("back", "us-west", 0, 0)
	a.pass(time.Minute, func() { a.wantHome(t, "while the check is only reported", 1000, 1000, 1000) })
}
