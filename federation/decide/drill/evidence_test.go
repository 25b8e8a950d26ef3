package drill

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// moved is a reading of a failover from b to c, with what real callers got before and during it.
func moved(before, during federation.AnswerCounts, checks ...federation.StandbyCheck) federation.DrillReading {
	return federation.DrillReading{
		Client: "a", Service: cart, From: "b", To: "c", Before: []uint32{10}, Steady: time.Second, Connections: 1000, Injected: true, Lifted: true, Failback: time.Second,
		Checks: checks, Answers: []federation.DrillAnswers{
			{Cluster: "b", Phase: federation.DrillBaseline, Counts: before}, {Cluster: "c", Phase: federation.DrillInjected, Standby: true, Counts: during},
		},
	}
}

func verdictOf(r federation.DrillReading) string {
	phase, reason, message := Judge(federation.DrillSpec{Fault: federation.Fault{Kind: federation.FaultBlackHole}}, []federation.ClusterName{"b"}, []federation.DrillReading{r})
	return string(phase) + " " + reason + ": " + message
}

func TestAStandbyFailsForARiseOfAnyClassAndNotForItsUsualAnswers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // seeded
	falseFailures := 0
	for range 2000 {
		notFound, failed := 0.3*random.Float64(), 0.02*random.Float64()
		draw := func() (c federation.AnswerCounts) {
			for range 40 + random.IntN(400) {
				switch x := random.Float64(); {
				case x < notFound:
					c[federation.AnswerNotFound]++
				case x < notFound+failed:
					c[federation.AnswerFailed]++
				default:
					c[federation.AnswerOK]++
				}
			}
			return c
		}
		before, during := draw(), draw()
		if !strings.HasSuffix(verdictOf(moved(before, during)), "evidence: real calls") {
			falseFailures++
		}
		during[int(federation.AnswerRedirected)+random.IntN(int(federation.AnswerAbandoned))] += 3 * during.Total()
		if got := verdictOf(moved(before, during)); !strings.HasPrefix(got, "Failed StandbyFails") || !strings.Contains(got, "standby c") {
			t.Fatalf("%v, then %v: %s", before, during, got)
		}
	}
	if falseFailures > 10 {
		t.Errorf("%d of 2,000 sound standbys have failed", falseFailures)
	}
}

func TestTheVerdictNamesItsEvidence(t *testing.T) {
	none, good, tcp := federation.AnswerCounts{}, federation.AnswerCounts{50}, federation.AnswerCounts{federation.AnswerConnected: 50}
	passed := federation.StandbyCheck{Cluster: "c", Check: "GET /", Sent: 8}
	late := moved(good, good)
	late.Answers[1].Late = 50
	for i, c := range []struct {
		reading federation.DrillReading
		want    string
	}{
		{moved(none, none), "evidence: only connections"},
		{moved(tcp, tcp), "evidence: only connections"},
		{moved(good, federation.AnswerCounts{2}), "evidence: only connections"},
		{moved(none, none, federation.StandbyCheck{Cluster: "c", Probe: true, Sent: 8}), "evidence: only connections"},
		{moved(none, none, passed), "evidence: checks"},
		{moved(good, good, passed), "evidence: real calls and checks"},
		{moved(none, none, passed, federation.StandbyCheck{Cluster: "d", Finding: "a fence"}), "evidence: only connections; not checked: shop/cart:80 in d (a fence)"},
		{moved(none, federation.AnswerCounts{federation.AnswerFailed: 9}), "9 of 9 real calls failed, against 0 of 0 without the fault"},
		{late, "50 of 50 real calls were answered after latencyP99, against 0 of 50 without the fault"},
	} {
		if got := verdictOf(c.reading); !strings.HasSuffix(got, c.want) {
			t.Errorf("%d: %s, want %s", i, got, c.want)
		}
	}
}

func TestNoFaultBeginsUntilTheChecksHavePassed(t *testing.T) {
	r := newRig(t)
	r.reads["a"] = federation.DrillReading{Before: []uint32{10}, Checks: []federation.StandbyCheck{{Cluster: "c", Pending: true}}}
	r.ask("loss", "a", nil)
	r.tick(8)
	r.want("loss", federation.DrillBaseline, ReasonBeginsAfter)
	r.reads["a"] = federation.DrillReading{Before: []uint32{10}, Checks: []federation.StandbyCheck{{Cluster: "c", Sent: 8, Failed: 8}}}
	r.tick(1)
	r.want("loss", federation.DrillFailed, ReasonStandbyFails)
	if p := r.in.Runs["loss"].Proofs; len(p) != 1 || p[0].Passed || p[0].Region != "region-b" {
		t.Errorf("proofs: %+v", p)
	}
}

func TestChecksAloneInjectNothing(t *testing.T) {
	r := newRig(t)
	r.reads["a"] = federation.DrillReading{Before: []uint32{10}, Checks: []federation.StandbyCheck{{Cluster: "c", Sent: 8}}}
	only := func(d *federation.Drill) { d.DrillSpec.ChecksOnly, d.DrillSpec.DryRun = true, true }
	r.ask("daily", "a", only)
	for range 20 {
		if r.tick(1); r.in.Runs["daily"].Phase == federation.DrillInjected {
			t.Fatal("a fault is injected")
		}
	}
	r.want("daily", federation.DrillPassed, ReasonChecksPassed)
}

func TestAServiceWithoutChecksGetsItsHealthCheck(t *testing.T) {
	r := newRig(t)
	exports, spec := r.in.World.Inputs.Exports, r.ask("loss", "a", nil).DrillSpec
	health := federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/healthz", Interval: 2 * time.Second}
	exports[cart.Service][1].Properties = &federation.ServiceProperties{Check: health, CheckPort: 80}
	if got := Checks(spec, r.in.Members, exports); len(got) != 1 || got[0].Health != health || len(got[0].Clusters) != 1 || got[0].Clusters[0] != "c" {
		t.Errorf("%#v", got)
	}
	spec.Checks = []federation.DrillCheck{{Service: cart.Service, Method: federation.MethodGet, Path: "/drop", Status: 200}}
	if got := Checks(spec, r.in.Members, exports); len(got) != 1 || len(got[0].Clusters) != 0 {
		t.Errorf("without consent: %#v", got)
	}
}
