package policystore

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

// An edit of the annotation reset changes a policy's rules, and leaves its metadata.generation as it is.
func TestAnEditWithoutANewGenerationIsRolledOutInWaves(t *testing.T) {
	plan := &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"first"}}}}
	annotated, edited := asks(2, "us"), asks(3, "eu")
	annotated.Reset = []federation.Setting{federation.SettingOnPartition}
	stored := federation.Policy{Order: 1, Observed: 2, PolicyVersion: asks(2, "us"), Rollout: plan}
	record := &federation.Rollout{Order: 1, To: 2, Phase: federation.RolloutCompleted}
	for i, next := range []federation.PolicyVersion{annotated, edited, asks(3, "ap")} {
		before := stored.PolicyVersion
		wantInForce := func(when string, region federation.Region, want federation.PolicyVersion) {
			t.Helper()
			if got, why, _ := rollout.InForce(stored, record, federation.Member{Region: region}); !got.Same(want) {
				t.Errorf("edit %d, %s: %s has %q, want %q (%s)", i, when, region, got.Words(), want.Words(), why.Message)
			}
		}
		publish := func() {
			stored = succeed(federation.Policy{Order: 1, Observed: next.Generation, PolicyVersion: next, Rollout: plan}, stored, record)
		}
		publish()
		once := generations(stored)
		if publish(); !slices.Equal(generations(stored), once) || stored.Observed != next.Generation {
			t.Errorf("edit %d, published twice: %v after %v, observed %d", i, generations(stored), once, stored.Observed)
		}
		wantInForce("before the first wave", "first", before)
		record = &federation.Rollout{Order: 1, From: before.Generation, To: stored.Generation, Phase: federation.RolloutProgressing}
		wantInForce("in the first wave", "first", next)
		wantInForce("in the first wave", "last", before)
		record.Phase = federation.RolloutCompleted
		wantInForce("in the end", "last", next)
	}
}

// The operator publishes the stored version again if a rollout is held or undone while the object's next spec is refused.
func TestAVersionThatRunsAheadOfItsObjectDoesNotPassForTheNextSpec(t *testing.T) {
	stored := federation.Policy{Order: 1, Observed: 2, PolicyVersion: asks(3, "us")}
	held := stored
	held.Hold = true
	if got := succeed(held, stored, nil); got.Observed != 2 || got.Generation != 3 {
		t.Errorf("version %d has observed generation %d, want 3 and 2", got.Generation, got.Observed)
	}
}

func TestAnUpgradeKeepsARolloutRolledBackAndAnAnnotationBeginsANewOne(t *testing.T) {
	plan := &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"first"}}}}
	record := &federation.Rollout{Order: 1, From: 1, To: 2, Phase: federation.RolloutRolledBack}
	for name, c := range map[string]struct {
		storedReset, reset []federation.Setting
		want               []int64
	}{
		"default retries were stored as none":    {nil, nil, []int64{2, 1}},
		"default retries were stored as a reset": {[]federation.Setting{"http.retries"}, nil, []int64{2, 1}},
		"the annotation was edited too":          {nil, []federation.Setting{federation.SettingOnPartition}, []int64{3, 2, 1}},
	} {
		stored := federation.Policy{Order: 1, Observed: 2, PolicyVersion: asks(2, "bad"), Rollout: plan, History: []federation.PolicyVersion{asks(1, "good")}}
		next := federation.Policy{Order: 1, PolicyVersion: asks(2, "bad"), Rollout: plan}
		stored.Reset, next.Reset, next.HTTP.Retries = c.storedReset, c.reset, new(federation.DefaultHTTPRetries())
		got := succeed(next, stored, record)
		if !slices.Equal(generations(got), c.want) || !got.Same(next.PolicyVersion) {
			t.Errorf("%s: generations %v, want %v; the newest has %q", name, generations(got), c.want, got.Words())
		}
		if inForce, why, _ := rollout.InForce(got, record, federation.Member{Region: "first"}); inForce.Generation != 1 {
			t.Errorf("%s: generation %d is in force (%s)", name, inForce.Generation, why.Message)
		}
	}
}
