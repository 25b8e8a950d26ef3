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

func TestAnUnknownRegionInTheDefaultsHoldsUpNoResidencyRule(t *testing.T) {
	store := newFake()
	store.view.Self, store.view.StoreSynced = "us-east", true
	store.view.Members = []reconcile.MemberView{{Name: "us-east", Region: "us-east"}}
	f := &api.MeshFederation{}
	f.Spec.Defaults = &api.RoutingRules{Regions: []api.RegionName{"ap-south"}, Residency: &api.Residency{DeniedRegions: []api.RegionName{"eu-west"}}}
	for range 2 {
		syncDefaults(t.Context(), store, f, store.View())
		reason := meta.FindStatusCondition(f.Status.Conditions, api.ConditionDefaultsAccepted).Reason
		if all := store.view.Policies; reason != api.ReasonUnknownRegion || len(all) != 1 || !all[0].Residency.Asks() || len(all[0].Regions) > 0 {
			t.Fatalf("%s, %+v", reason, all)
		}
	}
}

func TestDeletedDefaultsStaySupersededWhileTheStoreIsUnread(t *testing.T) {
	store := newFake()
	store.view.Self = "us-east"
	f := &api.MeshFederation{}
	f.Spec.Defaults = &api.RoutingRules{Residency: &api.Residency{DeniedRegions: []api.RegionName{"eu-west"}}}
	for i, c := range []struct {
		synced bool
		want   string
	}{{false, api.ReasonPending}, {true, api.ReasonSuperseded}, {false, api.ReasonSuperseded}} {
		if store.view.StoreSynced, store.view.Revoked = c.synced, nil; c.synced {
			store.view.Revoked = map[mesh.PolicyID]mesh.ClusterName{mesh.DefaultsOf("us-east"): "us-west"}
		}
		syncDefaults(t.Context(), store, f, store.View())
		if got := meta.FindStatusCondition(f.Status.Conditions, api.ConditionDefaultsAccepted).Reason; got != c.want {
			t.Errorf("step %d: got %s, want %s", i, got, c.want)
		}
	}
}
