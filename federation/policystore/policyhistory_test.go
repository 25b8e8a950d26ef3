package policystore

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

func asks(generation int64, region federation.Region) federation.PolicyVersion {
	return federation.PolicyVersion{Generation: generation, Rules: federation.Rules{Regions: []federation.Region{region}}}
}

func generations(p federation.Policy) []int64 {
	out := []int64{p.Generation}
	for _, h := range p.History {
		out = append(out, h.Generation)
	}
	return out
}

func TestVersionsFollowEachOtherAndASameOneIsNone(t *testing.T) {
	stored := federation.Policy{}
	plan := &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"a"}}}}
	for _, step := range []struct {
		what string
		asks federation.PolicyVersion
		plan *federation.RolloutPlan
		want []int64
	}{
		{"the first", asks(1, "a"), nil, []int64{1}},
		{"another", asks(2, "b"), nil, []int64{2, 1}},
		{"the same again", asks(3, "b"), nil, []int64{2, 1}},
		{"a plan for what holds", asks(4, "b"), plan, []int64{2, 2, 1}},
		{"the plan again", asks(5, "b"), plan, []int64{2, 2, 1}},
		{"another under the plan", asks(6, "c"), plan, []int64{6, 2, 1}},
	} {
		stored = succeed(federation.Policy{PolicyVersion: step.asks, Rollout: step.plan}, stored, nil)
		stored.Order = 1
		if d := cmp.Diff(step.want, generations(stored)); d != "" {
			t.Errorf("%s:\n%s", step.what, d)
		}
		if stored.Observed != step.asks.Generation {
			t.Errorf("%s: observed %d", step.what, stored.Observed)
		}
	}
}

func TestAPlanForWhatHoldsTakesItFromNobody(t *testing.T) {
	old := federation.Policy{Order: 1, PolicyVersion: asks(2, "b"), History: []federation.PolicyVersion{asks(1, "a")}}
	p := succeed(federation.Policy{PolicyVersion: asks(3, "b"), Rollout: &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"first"}}}}}, old, nil)
	got, why, ok := rollout.InForce(p, nil, federation.Member{Name: "c", Region: "last"})
	if !ok || got.Generation != 2 || why.Reason != rollout.ReasonHeldBefore {
		t.Errorf("%v, generation %d, %s", ok, got.Generation, why.Reason)
	}
}

func TestHistoryIsBounded(t *testing.T) {
	stored := federation.Policy{}
	for i := range int64(30) {
		stored = succeed(federation.Policy{PolicyVersion: asks(i+1, federation.Region(rune('a'+i)))}, stored, nil)
		stored.Order = 1
	}
	if len(stored.History) != federation.MaxPolicyHistory || stored.History[0].Generation != 29 {
		t.Errorf("%v", generations(stored))
	}
}

func TestWhatFollowsAnUndoFollowsWhatHeld(t *testing.T) {
	plan := &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"first"}}}}
	old := federation.Policy{Order: 1, Observed: 4, Undo: 3, PolicyVersion: asks(4, "bad"), History: []federation.PolicyVersion{asks(3, "good"), asks(1, "older")}}
	last := federation.Member{Name: "c", Region: "last"}
	for what, next := range map[string]federation.PolicyVersion{"a version under a plan": asks(5, "better"), "a plan alone": asks(5, "bad")} {
		p := succeed(federation.Policy{PolicyVersion: next, Rollout: plan}, old, nil)
		if got, why, ok := rollout.InForce(p, nil, last); !ok || got.Generation != 3 {
			t.Errorf("%s: generation %d holds, %t, %s", what, got.Generation, ok, why.Reason)
		}
	}
	held := succeed(federation.Policy{Observed: 4, Hold: true, Undo: 3, PolicyVersion: asks(4, "bad")}, old, nil)
	if held.Generation != 4 || held.History[0].Generation != 3 {
		t.Errorf("a pause has made a version: %v", generations(held))
	}
}

func TestACorrectedGateTriesAgainWhatAGateHasTakenBack(t *testing.T) {
	plan := func(most uint16) *federation.RolloutPlan {
		return &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"first"}}}, MaxErrors: federation.Measure{Known: true, PerMille: most}}
	}
	first := federation.Member{Name: "c", Region: "first"}
	for what, history := range map[int64][]federation.PolicyVersion{1: {asks(1, "good")}, 0: nil} {
		old := federation.Policy{Order: 1, Observed: 2, PolicyVersion: asks(2, "better"), History: history, Rollout: plan(10)}
		record := &federation.Rollout{Policy: old.ID, Order: 1, To: 2, From: what, Phase: federation.RolloutRolledBack, Reason: rollout.ReasonGateFailed}
		if same := succeed(federation.Policy{PolicyVersion: asks(3, "better"), Rollout: plan(10)}, old, record); same.Generation != 2 {
			t.Errorf("the same plan has made generation %d", same.Generation)
		}
		p := succeed(federation.Policy{PolicyVersion: asks(3, "better"), Rollout: plan(50)}, old, record)
		p.Order = 1
		if held, _, _ := rollout.InForce(p, record, first); p.Generation != 3 || held.Generation != what {
			t.Errorf("generation %d is published, and %d holds, want %d", p.Generation, held.Generation, what)
		}
		d, _ := rollout.Step(rollout.Inputs{Self: "a", Policies: []*federation.Policy{&p}, Rollouts: map[federation.PolicyID]federation.Rollout{p.ID: *record},
			Members: map[federation.ClusterName]federation.Member{"c": first}}, 0, rollout.State{})
		if len(d.Put) != 1 || d.Put[0].To != 3 || d.Put[0].From != what || d.Put[0].Phase != federation.RolloutProgressing {
			t.Errorf("the coordinator decides %+v", d.Put)
		}
	}
}

func TestAChangeOfOnlyHTTPIsRolledOutAndCanBeUndone(t *testing.T) {
	noRetries := federation.HTTPPolicy{Retries: &federation.HTTPRetries{}}
	tunedHTTP := federation.HTTPPolicy{Timeout: 10 * time.Second, Retries: &federation.HTTPRetries{Attempts: 3, Codes: []int{429, 503}}}
	old := federation.Policy{Order: 1, Observed: 2, PolicyVersion: asks(2, "us"), History: []federation.PolicyVersion{asks(1, "eu")}}
	old.HTTP = noRetries
	next := old
	next.Generation, next.HTTP = 3, tunedHTTP
	next.Rollout = &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"eu"}}}}
	next = succeed(next, old, nil)
	record := &federation.Rollout{Policy: next.ID, Order: 1, From: 2, To: 3, Phase: federation.RolloutProgressing}
	expect := func(region federation.Region, want federation.HTTPPolicy) {
		t.Helper()
		if got, why, _ := rollout.InForce(next, record, federation.Member{Region: region}); !got.HTTP.Equal(want) {
			t.Errorf("%s has %q (%v), want %q", region, got.HTTP.Words(), why, want.Words())
		}
	}
	expect("eu", tunedHTTP)
	expect("us", noRetries)
	next.Undo = 2
	expect("eu", noRetries)
}
