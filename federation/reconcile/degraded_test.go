package reconcile

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func soundPath() table.PathReport {
	return table.PathReport{Cluster: "us-west", Address: "10.0.0.9:15443", State: table.PathUp, RTT: 60 * time.Millisecond}
}

func lossyPath() table.PathReport {
	p := soundPath()
	p.Degraded = federation.Degradation{Symptom: federation.SymptomLoss, Here: 200}
	return p
}

// hung is evidence against us-west, of which so many thousandths have moved to us-east.
func hung(moved uint16) federation.Degradation {
	return federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 410, Other: "us-east", Moved: moved}
}

// finds is the report of a gateway with so many calls, and with that evidence against us-west, if any.
func (r *rig) finds(instance string, calls uint32, evidence federation.Degradation) {
	report := table.GatewayReport{
		Instance: instance, Applied: r.routes.table.Version, Paths: []table.PathReport{soundPath()},
		Calls: map[federation.ServicePort]table.PortCalls{port: {Outcomes: calls}},
	}
	if !evidence.IsZero() {
		report.Degraded = []table.DegradedTarget{{Port: port, Cluster: "us-west", Degradation: evidence}}
	}
	r.report(report)
}

// preferringWest is the settled leader of us-east, whose policy has those rules and prefers us-west.
func preferringWest(rules federation.Rules, phase federation.RolloutPhase) *rig {
	r, s := ready(), stored()
	p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "checkout"}, Order: 1}
	p.Rules = rules
	p.Targets, p.Regions = []federation.ServiceName{checkout}, []federation.Region{"us-west", "us-east"}
	s.Policies, s.Rollouts = []*federation.Policy{p}, map[federation.PolicyID]federation.Rollout{p.ID: {Phase: phase}}
	s.Exports[checkout][0].Labels = map[string]string{healthPathLabel: "true"}
	r.store(s)
	for r.now < time.Minute {
		r.now += time.Second
		r.finds("gw-1", 100, federation.Degradation{})
		r.step()
	}
	return r
}

func west(t *testing.T, s explain.Service) explain.Candidate {
	t.Helper()
	if len(s.Candidates) != 2 || s.Candidates[0].Cluster != "us-west" {
		t.Fatalf("the candidates are %+v", s.Candidates)
	}
	return s.Candidates[0]
}

func TestStatusAndExplainShowADegradedTargetAndTheTableStays(t *testing.T) {
	r := preferringWest(federation.Rules{}, "")
	r.finds("gw-1", 100, hung(950))
	out := r.step()
	if out.Table != nil {
		t.Errorf("one cluster's gateways have changed the table: %+v", out.Table.Routes[port])
	}
	decisions, _ := r.Explain(nil)
	explained := explain.Explained(decisions)[0]
	for _, s := range []explain.Service{out.View.Status().Services[0], explained} {
		c := west(t, s)
		if s.Goes != "us-east" || c.Reason != "Degraded" || c.Share != 0.05 || c.Want != 1 || s.Candidates[1].Share != 0.95 {
			t.Errorf("got %+v", s)
		}
		if got := s.DegradedText(c); got != "41 % of calls got no answer in us-west, 0 % in us-east; 95 % of its traffic has moved" {
			t.Error(got)
		}
	}
	steps := west(t, explained).Steps
	if s := steps[len(steps)-3]; s.Outcome != "degraded" || s.Value != hung(950).Describe("us-west") {
		t.Errorf("the step of the calls is %+v", s)
	}
	r.now += ReportMaxAge + time.Second
	if c := west(t, r.step().View.Status().Services[0]); c.Degraded != nil {
		t.Errorf("an old report still counts: %+v", c.Degraded)
	}
}

func TestReplicasEvidenceIsMergedByTheirCalls(t *testing.T) {
	alone := federation.Degradation{Symptom: federation.SymptomFailed, Here: 1000}
	for name, c := range map[string]struct {
		calls         uint32
		second, merge federation.Degradation
	}{
		"the other finds nothing":        {300, federation.Degradation{}, hung(250)},
		"the other has no calls":         {0, federation.Degradation{}, hung(1000)},
		"the other knows nothing better": {100, alone, hung(500)},
		"the other is worse": {
			100, federation.Degradation{Symptom: federation.SymptomFailed, Here: 900, There: 10, Other: "us-east", Moved: 600},
			federation.Degradation{Symptom: federation.SymptomFailed, Here: 900, There: 10, Other: "us-east", Moved: 800},
		},
	} {
		r := preferringWest(federation.Rules{}, "")
		r.finds("gw-1", 100, hung(1000))
		r.finds("gw-2", c.calls, c.second)
		if got := r.step().View.Decisions[port].Candidates[0].Degraded; got != c.merge {
			t.Errorf("%s: got %#v", name, got)
		}
	}
}

func TestATargetWithNothingBetterIsDegradedAndKeepsItsTraffic(t *testing.T) {
	r := preferringWest(federation.Rules{}, "")
	r.finds("gw-1", 100, federation.Degradation{Symptom: federation.SymptomFailed, Here: 1000})
	out := r.step()
	if s := out.View.Status().Services[0]; s.Goes != "us-west" || west(t, s).Reason != "Degraded" || west(t, s).Share != 1 || len(out.Failovers) > 0 {
		t.Errorf("got %+v and the failovers %+v", s, out.Failovers)
	}
}

func TestLeavingADegradedTargetIsOneFailoverEachWay(t *testing.T) {
	r := preferringWest(federation.Rules{}, "")
	var got []Failover
	for _, evidence := range []federation.Degradation{hung(100), hung(600), hung(450), hung(550), hung(1000), hung(200), {}} {
		r.finds("gw-1", 100, evidence)
		got = append(got, r.step().Failovers...)
	}
	want := []Failover{{Port: port, From: "us-west", To: "us-east", Cause: "Degraded"}, {Port: port, From: "us-east", To: "us-west", Cause: causePreferred}}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestTargetsThatAreLeftForEachOtherStillServe(t *testing.T) {
	toWest := federation.Degradation{Symptom: federation.SymptomFailed, Here: 500, Other: "us-west", Moved: 600}
	r := ready()
	r.report(table.GatewayReport{Instance: "gw-1", Degraded: []table.DegradedTarget{
		{Port: port, Cluster: "us-west", Degradation: hung(600)}, {Port: port, Cluster: "us-east", Degradation: toWest},
	}})
	split := routing.Decision{Port: port, Candidates: []routing.Candidate{{Cluster: "us-west", In: true, Share: 500}, {Cluster: "us-east", In: true, Share: 500}}}
	d := r.degraded.update(r.round(), map[federation.ServicePort]routing.Decision{port: split})[port]
	if w, served := d.Winner(); !served || w.Share != 500 {
		t.Errorf("got %+v", d.Candidates)
	}
}

func TestTheModeAdviseAdvisesLeavingADegradedTarget(t *testing.T) {
	r := preferringWest(federation.Rules{Mode: federation.ModeAdvise}, "")
	r.finds("gw-1", 100, hung(0))
	out := r.step()
	d := out.View.Decisions[port]
	if !out.AdviceChanged || d.Displaced() != 1000 || d.Candidates[0].Share != 1000 || len(out.Failovers) > 0 {
		t.Errorf("advice changed: %t, in %+v", out.AdviceChanged, d)
	}
	s := out.View.Status().Services[0]
	if got := s.DegradedText(west(t, s)); got != "41 % of calls got no answer in us-west, 0 % in us-east; traffic stays because the RoutingPolicy has `mode: Advise`" {
		t.Error(got)
	}
}

func TestAClusterIsDegradedOnlyIfAllItsPathsThatAreUpAre(t *testing.T) {
	down := soundPath()
	down.State = table.PathDown
	left := federation.Degradation{Symptom: federation.SymptomLoss, Here: 200, Other: "us-east", Moved: 1000}
	kept := left
	kept.Moved = 0
	for name, c := range map[string]struct {
		rules    federation.Rules
		paths    []table.PathReport
		requests map[federation.ClusterName]table.RequestStats
		want     federation.Degradation
	}{
		"a sound path first":     {paths: []table.PathReport{soundPath(), lossyPath()}},
		"a sound path last":      {paths: []table.PathReport{lossyPath(), soundPath()}},
		"the other path is down": {paths: []table.PathReport{lossyPath(), down}, want: left},
		"the policy only reports": {
			rules: federation.Rules{Degraded: federation.DegradedReport}, paths: []table.PathReport{lossyPath()}, want: kept,
		},
		"the gateway is seen to leave": {
			paths: []table.PathReport{lossyPath()}, requests: map[federation.ClusterName]table.RequestStats{"us-east": {Count: 200}}, want: left,
		},
		"the gateway is seen to stay": {
			paths: []table.PathReport{lossyPath()}, requests: map[federation.ClusterName]table.RequestStats{"us-west": {Count: 200}}, want: kept,
		},
	} {
		r := preferringWest(c.rules, "")
		r.report(table.GatewayReport{Instance: "gw-1", Paths: c.paths, Requests: table.Requests{port: c.requests}})
		v := r.step().View
		if got := v.Decisions[port].Candidates[0].Degraded; got != c.want {
			t.Errorf("%s: got %#v", name, got)
		}
		want := []explain.DegradedPath{{Cluster: "us-west", Address: "10.0.0.9:15443", Evidence: "20 % of packets lost"}}
		if d := cmp.Diff(want, v.Status().Gateways[0].DegradedPaths); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

func TestEvidenceDoesNotWakeTheControllers(t *testing.T) {
	r := preferringWest(federation.Rules{}, "")
	before := r.step().View
	r.finds("gw-1", 100, hung(950))
	if !SameMaterial(before, r.step().View) {
		t.Error("each report with other figures would have all imports reconciled")
	}
}

func TestCallersEvidenceNeverFailsTheHealthPath(t *testing.T) {
	r := preferringWest(federation.Rules{}, "")
	evidence := federation.Degradation{Symptom: federation.SymptomFailed, Here: 1000, Other: "us-west", Moved: 1000}
	r.report(table.GatewayReport{Instance: "gw-2", Degraded: []table.DegradedTarget{{Port: port, Cluster: "us-east", Degradation: evidence}}})
	if next := r.step().Table; next == nil || next.ServiceHealth[checkout] != (table.ServiceHealth{Healthy: true, Reason: "Degraded"}) {
		t.Errorf("got the table %+v", next)
	}
	r.finds("gw-2", 100, hung(1000))
	if next := r.step().Table; next == nil || next.ServiceHealth[checkout] != serving {
		t.Errorf("with evidence against another cluster: %+v", next)
	}
}

func TestAGateSeesTheFailuresThatGatewaysSpareTheCallers(t *testing.T) {
	slow := federation.Degradation{Symptom: federation.SymptomSlow, Limit: time.Second, Here: 900, Other: "us-east", Moved: 1000}
	for evidence, want := range map[federation.Degradation]federation.ServiceCalls{
		{}:         {Service: checkout, Errors: federation.Measure{Known: true}},
		hung(1000): {Service: checkout, Errors: federation.Measure{Known: true, PerMille: 410}},
		slow:       {Service: checkout, Errors: federation.Measure{Known: true}, Latency: 1001 * time.Millisecond},
	} {
		r := preferringWest(federation.Rules{}, federation.RolloutProgressing)
		r.now += measureEvery
		r.finds("gw-1", 100, evidence)
		if d := cmp.Diff([]federation.ServiceCalls{want}, r.step().Presence.Calls); d != "" {
			t.Errorf("%s: %s", evidence, d)
		}
	}
}

func TestAGateSeesAHangThatLeavesTooFewCallsToMeasure(t *testing.T) {
	r := preferringWest(federation.Rules{}, federation.RolloutProgressing)
	r.now += measureEvery
	r.finds("gw-1", enoughCalls-1, federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 1000})
	if got := r.step().Presence.Calls[0].Errors; got != (federation.Measure{Known: true, PerMille: 1000}) {
		t.Errorf("got %+v", got)
	}
}

func TestAnswersThatAreLaterThanElsewhereBurnTheBudget(t *testing.T) {
	for other, burns := range map[federation.ClusterName]bool{"us-east": true, "": false} {
		r := preferringWest(federation.Rules{Degraded: federation.DegradedReport, Objectives: federation.Objectives{LatencyP99: 800 * time.Millisecond}}, "")
		r.now += table.UseWindow
		r.report(table.GatewayReport{
			Instance: "gw-1", Calls: map[federation.ServicePort]table.PortCalls{port: {Outcomes: 1000}},
			Requests: table.Requests{port: {"us-west": {Count: 1000}}},
			Degraded: []table.DegradedTarget{{Port: port, Cluster: "us-west", Degradation: federation.Degradation{
				Symptom: federation.SymptomSlow, Limit: 800 * time.Millisecond, Here: 900, Other: other,
			}}},
		})
		if got := r.step().View.Burns[checkout]; got.Fast() != burns {
			t.Errorf("compared with %q: %+v", other, got)
		}
	}
}

func TestLateResponsesAreShownAndCountOnceThePolicyAsks(t *testing.T) {
	for _, asks := range []bool{false, true} {
		r := preferringWest(federation.Rules{Objectives: federation.Objectives{LatencyP99: 500 * time.Millisecond, Responses: asks}}, federation.RolloutProgressing)
		r.now += table.UseWindow
		r.report(table.GatewayReport{Instance: "gw-1", Calls: map[federation.ServicePort]table.PortCalls{
			port: {Outcomes: 1000, Slowest: time.Millisecond, Responses: 1000, LateResponses: 1000, SlowestResponse: 2100 * time.Millisecond},
		}})
		out := r.step()
		if v, gate := out.View, out.Presence.Calls[0]; !v.Responses[port].Missed() || v.Burns[checkout].Fast() != asks || gate.Latency > time.Second != asks {
			t.Errorf("asked %t: responses %+v, burns %+v, for gates %+v", asks, v.Responses, v.Burns, gate)
		}
	}
}
