package federation

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestDefaultsArePublishedAndTakenBack(t *testing.T) {
	fake := newFake()
	fake.view.Self, fake.view.StoreSynced = "us-east", true
	fake.view.Members = []reconcile.MemberView{{Member: mesh.Member{Name: "us-east", Region: "us-east"}}}
	f := &api.MeshFederation{}
	reason := func() string {
		syncDefaults(t.Context(), fake, f, fake.View())
		if is := meta.FindStatusCondition(f.Status.Conditions, api.ConditionDefaultsAccepted); is != nil {
			return is.Reason
		}
		return ""
	}
	ask := func(regions ...api.RegionName) { f.Spec.Defaults = &api.RoutingRules{Regions: regions} }
	if got := reason(); got != "" {
		t.Errorf("without any: %s", got)
	}
	if ask("us-esat"); reason() != api.ReasonUnknownRegion || len(fake.view.Policies) != 0 {
		t.Errorf("an unknown region: %s, %+v", reason(), fake.view.Policies)
	}
	if ask("us-east"); reason() != api.ReasonAccepted || len(fake.view.Policies) != 1 || fake.view.Policies[0].Scope != mesh.ScopeFederation {
		t.Errorf("good ones: %s, %+v", reason(), fake.view.Policies)
	}
	if reason(); len(fake.view.Policies) != 1 {
		t.Error("the same are published again")
	}
	first := mesh.Policy{ID: mesh.DefaultsOf("eu-west")}
	first.Scope, first.Mode = mesh.ScopeFederation, mesh.ModeManual
	fake.view.Policies = append([]*reconcile.HeldPolicy{{Policy: first}}, fake.view.Policies...)
	if got := reason(); got != api.ReasonConflict {
		t.Errorf("beside an older member's: %s", got)
	}
	if f.Spec.Defaults = nil; reason() != "" || len(fake.view.Policies) != 1 {
		t.Errorf("taken back: %+v", fake.view.Policies)
	}
}
