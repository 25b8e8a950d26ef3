package policy

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/controllers/traffic/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func view() *reconcile.View {
	v := &reconcile.View{Self: "eu-west"}
	for _, r := range []federation.Region{"us-west", "us-east", "eu-west", "us-east"} {
		v.Members = append(v.Members, reconcile.MemberView{Member: federation.Member{Name: federation.ClusterName(r), Region: r}})
	}
	return v
}

func want(p *api.RoutingPolicy) federation.Policy {
	out, _ := Wanted("eu-west", p)
	return out
}

// hold is a policy whose newest version holds.
func hold(p federation.Policy) *reconcile.HeldPolicy {
	return &reconcile.HeldPolicy{Policy: p, Version: p.PolicyVersion, Holds: true}
}

// "Accepted" must not read as if a policy held where it does not.
func TestAcceptedSaysWhereAPolicyHolds(t *testing.T) {
	plain := hold(federation.Policy{})
	waves := func(phase federation.RolloutPhase) *reconcile.HeldPolicy {
		p := hold(federation.Policy{Rollout: &federation.RolloutPlan{}})
		p.Generation, p.Standing.Phase = 5, phase
		return p
	}
	undone := hold(federation.Policy{Undo: 4})
	refused := []rollout.Refusal{{Cluster: "eu-west", Refusal: federation.Refusal{Reason: federation.RefusedNoAuthority, Message: "not there"}}}
	for name, c := range map[string]struct {
		have    *reconcile.HeldPolicy
		refused []rollout.Refusal
		want    string
	}{
		"just published":      {nil, nil, "every member"},
		"without waves":       {plain, nil, "every member"},
		"in a wave":           {waves(federation.RolloutProgressing), nil, "being rolled out"},
		"before the first":    {waves(""), nil, "being rolled out"},
		"rolled out":          {waves(federation.RolloutCompleted), nil, "every member"},
		"taken back":          {waves(federation.RolloutRolledBack), nil, "generation 5 was rolled back"},
		"undone by a person":  {undone, nil, "rolled back"},
		"refused by a member": {plain, refused, "every member of the federation; not followed by eu-west (NoAuthority: not there)"},
	} {
		if got := whereItHolds(c.have, c.refused); !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q in it", name, got, c.want)
		}
	}
}

func TestUnknownRegionIsNamedWithThoseThatThereAre(t *testing.T) {
	got := rule.UnknownRegions(view(), []federation.Region{"us-esat", "us-west"})
	if want := `region "us-esat" belongs to no member; known: eu-west, us-east, us-west`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := rule.UnknownRegions(view(), []federation.Region{"us-east"}); got != "" {
		t.Errorf("a known region: %q", got)
	}
}

// against is the conflict of a policy with those of a view.
func against(v *reconcile.View, p federation.Policy) string {
	return conflict(standing.Among(newest(v, p.ID.Namespace), v.Exports, &p), p)
}

func TestEarlierPolicyWinsAndIsNamed(t *testing.T) {
	target := federation.ServiceName{Namespace: "shop", Name: "checkout"}
	policy := func(name string, order uint64, regions ...federation.Region) federation.Policy {
		return federation.Policy{
			ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: name}, Order: order,
			PolicyVersion: federation.PolicyVersion{Targets: []federation.ServiceName{target}, Rules: federation.Rules{Regions: regions}},
		}
	}
	first, second, same := policy("first", 1, "us-east"), policy("second", 2, "us-west"), policy("same", 3, "us-east")
	v := view()
	v.Policies = []*reconcile.HeldPolicy{hold(first), hold(second), hold(same)}
	if got := against(v, first); got != "" {
		t.Errorf("the earliest has a conflict: %s", got)
	}
	if got := against(v, second); !strings.Contains(got, "us-east:shop/first (order 1") {
		t.Errorf("the loser does not name the winner: %q", got)
	}
	v.Policies = []*reconcile.HeldPolicy{hold(first), hold(same)}
	if got := against(v, same); got != "" {
		t.Errorf("the same order of regions is a conflict: %s", got)
	}
	same.OnPartition = federation.PartitionDemote // the default, said aloud
	if v.Policies[1] = hold(same); against(v, same) != "" {
		t.Error("the default is a conflict with itself")
	}
	other := same
	first.OnPartition, first.MaxRecordAge = federation.PartitionKeep, time.Hour
	v.Policies[0] = hold(first)
	if other.OnPartition = federation.PartitionWithdraw; against(v, other) == "" {
		t.Error("another onPartition is no conflict")
	}
	other = same
	if other.MaxRecordAge = time.Minute; against(v, other) == "" {
		t.Error("another maxRecordAge is no conflict")
	}
}

func TestPartitionRulesArePublished(t *testing.T) {
	p := &api.RoutingPolicy{}
	if got := want(p); got.Sets(federation.SettingOnPartition) || got.MaxRecordAge != 0 {
		t.Errorf("an object from before the fields: %+v", got)
	}
	p.Spec.OnPartition, p.Spec.MaxRecordAge = api.PartitionWithdrawWithQuorum, &metav1.Duration{Duration: time.Minute}
	got := want(p)
	if got.OnPartition != federation.PartitionWithdrawWithQuorum || got.MaxRecordAge != time.Minute {
		t.Errorf("%+v", got)
	}
	if same(want(&api.RoutingPolicy{}), got) {
		t.Error("other rules are not published")
	}
}
