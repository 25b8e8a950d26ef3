package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func TestRoutingFollowsTheVersionThatItsWaveHasBroughtHere(t *testing.T) {
	target := []federation.ServiceName{{Namespace: "shop", Name: "checkout"}}
	version := func(generation int64, region federation.Region) federation.PolicyVersion {
		return federation.PolicyVersion{Generation: generation, Targets: target, Rules: federation.Rules{Regions: []federation.Region{region}}}
	}
	id := federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}
	state := policystore.State{
		Policies: []*federation.Policy{{
			ID: id, PolicyVersion: version(2, "new"), History: []federation.PolicyVersion{version(1, "old")},
			Rollout: &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"first"}}}, Bake: time.Minute},
		}},
		Rollouts: map[federation.PolicyID]federation.Rollout{id: {Policy: id, To: 2, From: 1, Phase: federation.RolloutProgressing}},
	}
	follows := func(region federation.Region) federation.Region {
		t.Helper()
		got := Holdings{}.Next(state, federation.Member{Name: "self", Region: region}).Followed
		if len(got) != 1 {
			t.Fatalf("%d policies hold", len(got))
		}
		return got[0].Regions[0]
	}
	if got := follows("first"); got != "new" {
		t.Errorf("the first wave follows %s", got)
	}
	if got := follows("last"); got != "old" {
		t.Errorf("who awaits his wave follows %s", got)
	}
	state.Policies[0].History = nil
	state.Rollouts = nil
	if got := (Holdings{}).Next(state, federation.Member{Name: "self", Region: "first"}).Followed; len(got) != 0 {
		t.Errorf("before any wave hold %s", gocmp.Diff(nil, got))
	}
}

// Whatever has changed between two States, what holds is what a look at all policies finds,
// and what has not changed is the same to those who compare pointers.
func TestPropertyHoldingsAreFoundFromWhatHasChanged(t *testing.T) {
	type key = federation.PolicyID
	rapid.Check(t, func(t *rapid.T) {
		self := federation.Member{Name: "self", Region: "first"}
		held, rollouts := map[uint64]*federation.Policy{}, map[key]federation.Rollout{}
		var got Holdings
		for range rapid.IntRange(1, 6).Draw(t, "states") {
			for range rapid.IntRange(0, 3).Draw(t, "changes") {
				order := rapid.Uint64Range(1, 6).Draw(t, "order")
				if delete(held, order); rapid.Bool().Draw(t, "put") {
					held[order] = anyPolicy(t, order)
				}
			}
			if rapid.Bool().Draw(t, "a coordinator has spoken") {
				rollouts = maps.Clone(rollouts)
				r := federation.Rollout{Policy: key{Name: fmt.Sprint(rapid.Uint64Range(1, 6).Draw(t, "of"))}, To: 2, From: 1}
				r.Phase = rapid.SampledFrom([]federation.RolloutPhase{federation.RolloutProgressing, federation.RolloutCompleted, federation.RolloutRolledBack}).Draw(t, "phase")
				rollouts[r.Policy] = r
			}
			state := policystore.State{Rollouts: rollouts}
			state.Policies = slices.SortedFunc(maps.Values(held), func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
			before := got
			got = got.Next(state, self)
			want := Holdings{}.Next(state, self)
			if diff := gocmp.Diff(want.Followed, got.Followed, cmpopts.EquateEmpty()); diff != "" {
				t.Fatalf("followed (-want +got):\n%s", diff)
			}
			if diff := gocmp.Diff(want.Held, got.Held, gocmp.AllowUnexported(HeldPolicy{})); diff != "" {
				t.Fatalf("held (-want +got):\n%s", diff)
			}
			if again := got.Next(state, self); !slices.Equal(again.Held, got.Held) || !slices.Equal(again.Followed, got.Followed) {
				t.Fatal("the same State gives other pointers")
			}
			for _, p := range before.Followed {
				if h := held[p.Order]; h != nil && h.Rollout == nil && slices.Contains(before.state.Policies, h) && !slices.Contains(got.Followed, p) {
					t.Fatalf("policy %d has not changed, and is another one to who follows it", p.Order)
				}
			}
		}
	})
}

func anyPolicy(t *rapid.T, order uint64) *federation.Policy {
	p := &federation.Policy{ID: federation.PolicyID{Name: fmt.Sprint(order)}, Order: order, Observed: 2}
	p.Generation, p.Regions = 2, []federation.Region{"new"}
	if rapid.Bool().Draw(t, "earlier") {
		p.History = []federation.PolicyVersion{{Generation: 1, Rules: federation.Rules{Regions: []federation.Region{"old"}}}}
		p.Undo = rapid.Int64Range(0, 1).Draw(t, "undo")
	}
	if rapid.Bool().Draw(t, "planned") {
		p.Rollout = &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"first"}}}}
	}
	return p
}
