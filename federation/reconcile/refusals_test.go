package reconcile

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func TestPoliciesThatAreNotFollowedHereAreTold(t *testing.T) {
	rival := func(name string, order uint64, region federation.Region, scope federation.PolicyScope) *federation.Policy {
		p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: name}, Order: order}
		p.Generation, p.Scope, p.Regions = 1, scope, []federation.Region{region}
		if scope == federation.ScopeName {
			p.Targets = []federation.ServiceName{checkout}
		}
		return p
	}
	for what, c := range map[string]struct {
		change func(r *rig, s *policystore.State)
		want   []federation.Refusal
	}{
		"followed": {change: func(*rig, *policystore.State) {}},
		"refused by the store's client": {
			func(_ *rig, s *policystore.State) {
				s.Refused = map[federation.PolicyID]policystore.Refused{rolled: {Why: "not signed"}}
			},
			[]federation.Refusal{{Policy: rolled, Reason: federation.RefusedInvalid, Message: "not signed"}},
		},
		"its author has no authority": {
			func(r *rig, _ *policystore.State) { r.in.Spec.Authors = []federation.ClusterName{"us-east"} },
			[]federation.Refusal{{Policy: rolled, Reason: federation.RefusedNoAuthority}},
		},
		"an older one decides": {
			func(_ *rig, s *policystore.State) {
				s.Policies = append([]*federation.Policy{rival("older", 1, "x", federation.ScopeName)}, s.Policies...)
			},
			[]federation.Refusal{{Policy: rolled, Reason: federation.RefusedConflict}},
		},
		"an older one asks the same": {change: func(_ *rig, s *policystore.State) {
			s.Policies = append([]*federation.Policy{rival("older", 1, "us-west", federation.ScopeName)}, s.Policies...)
		}},
		"a wider one is there": {change: func(_ *rig, s *policystore.State) {
			s.Policies = append([]*federation.Policy{rival("older", 1, "x", federation.ScopeNamespace)}, s.Policies...)
		}},
		"an older one decides, and the wave has not come": {change: func(_ *rig, s *policystore.State) {
			s.Policies = append([]*federation.Policy{rival("older", 1, "x", federation.ScopeName)}, s.Policies...)
			s.Policies[1].Rollout.Waves[0].Clusters = []federation.ClusterName{"us-west"}
		}},
		"its author has no authority, and there are no waves": {
			func(r *rig, s *policystore.State) {
				s.Rollouts, r.in.Spec.Authors = nil, []federation.ClusterName{"us-east"}
			},
			[]federation.Refusal{{Policy: rolled, Reason: federation.RefusedNoAuthority}},
		},
	} {
		t.Run(what, func(t *testing.T) {
			r, s := ready(), rolling(federation.RolloutProgressing)
			s.Policies[0].Order, s.Policies[0].Regions = 9, []federation.Region{"us-west"}
			c.change(r, &s)
			r.store(s)
			got := r.step().Presence.Refusals
			ignore := cmpopts.IgnoreFields(federation.Refusal{}, "Message")
			if len(c.want) > 0 && c.want[0].Message != "" {
				ignore = nil
			}
			if d := cmp.Diff(c.want, got, append(cmp.Options{cmpopts.EquateEmpty()}, ignore)); d != "" {
				t.Errorf("(-want +got)\n%s", d)
			}
		})
	}
}

func TestRefusalOfAPolicyWithoutWavesReachesItsAuthor(t *testing.T) {
	r, s := ready(), rolling(federation.RolloutProgressing)
	own := federation.PolicyID{Origin: r.in.Spec.Cluster, Namespace: "shop", Name: "own"}
	no := federation.Refusal{Policy: own, Reason: federation.RefusedInvalid, Message: "not signed"}
	other := federation.Refusal{Policy: rolled, Reason: federation.RefusedInvalid}
	s.Rollouts, s.Presence = nil, map[federation.ClusterName]federation.Presence{
		"us-west": {Refusals: []federation.Refusal{no, other}}, "us-east": {Refusals: []federation.Refusal{no}}, "gone": {Refusals: []federation.Refusal{no}},
	}
	r.store(s)
	want := map[federation.PolicyID][]rollout.Refusal{own: {{Cluster: "us-east", Refusal: no}, {Cluster: "us-west", Refusal: no}}}
	if d := cmp.Diff(want, r.step().View.RefusedBy); d != "" {
		t.Errorf("(-want +got)\n%s", d)
	}
}

func TestWhoRefusesMoreThanCanBeToldDoesNotClaimToHaveFollowed(t *testing.T) {
	r, s := ready(), rolling(federation.RolloutProgressing)
	s.ContentRevision, s.Refused = 10, map[federation.PolicyID]policystore.Refused{}
	for i := range federation.MaxRefusals + 1 { // of policies that nobody rolls out
		s.Refused[federation.PolicyID{Origin: "us-west", Namespace: "shop", Name: fmt.Sprint("idle-", i)}] = policystore.Refused{Why: "not signed"}
	}
	r.store(s)
	r.step()
	r.follows("gw-1", nil)
	if p := r.step().Presence; p.Applied != 10 || len(p.Refusals) != federation.MaxRefusals {
		t.Errorf("applied %d, %d refusals", p.Applied, len(p.Refusals))
	}
	s.ContentRevision = 11
	for id := range s.Refused {
		s.Rollouts[id] = federation.Rollout{Policy: id, To: 1, Phase: federation.RolloutProgressing}
	}
	r.store(s)
	r.step()
	r.follows("gw-1", nil)
	if p := r.step().Presence; p.Applied != 10 {
		t.Errorf("applied %d with a policy on its way that it refuses and can't name", p.Applied)
	}
}
