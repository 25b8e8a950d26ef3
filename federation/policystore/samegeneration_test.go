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
