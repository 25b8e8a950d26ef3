package check

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAFenceAtRiskWarnsAndOneThatDoesNotServeFails(t *testing.T) {
	refused := func(service, kind, reason string) []api.RoutingPolicy {
		return []api.RoutingPolicy{{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"},
			Spec:       api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: service}}},
			Status:     api.RoutingPolicyStatus{Conditions: []metav1.Condition{{Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: "why"}}},
		}}
	}
	for name, c := range map[string]struct {
		plant func(*Facts, *explain.Fence)
		want  []string
	}{
		"open": {func(*Facts, *explain.Fence) {}, nil},

		"kept":       {func(_ *Facts, x *explain.Fence) { x.Kept = true }, []string{"warning fence-safe*outlived*promotion: 2}*causewayctl unfence shop/checkout"}},
		"stale copy": {func(_ *Facts, x *explain.Fence) { x.StaleCopies = []string{"c:shop/db"} }, []string{"warning fence-safe*stale: c:shop/db"}},
		"paused":     {func(_ *Facts, x *explain.Fence) { x.Paused = true }, []string{"warning active-cluster*paused"}},
		"closing":    {func(_ *Facts, x *explain.Fence) { x.Closing = "waiting for c" }, []string{"warning active-cluster*waiting for c"}},
		"no lease":   {func(_ *Facts, x *explain.Fence) { x.Fault = "no store" }, []string{"failed active-cluster: calls to shop/checkout fail: no store"}},
		"lapsing":    {func(_ *Facts, x *explain.Fence) { x.Lapsing = "b is away" }, []string{"warning active-cluster*b is away"}},
		"lapsed": {func(f *Facts, x *explain.Fence) {
			x.Lapsing, f.Policies.Value = "b is away", refused("checkout", api.ConditionFenceSafe, api.ReasonStoreAtRisk)
			f.Policies.Value[0].Status.Active = &api.ActiveStatus{Phase: api.ActiveUnavailable, Message: "calls fail: b has lost its lease"}
		}, []string{"failed active-cluster: shop/checkout: calls fail: b has lost its lease"}},
		"FenceSafe=False": {func(f *Facts, _ *explain.Fence) {
			f.Policies.Value = refused("checkout", api.ConditionFenceSafe, api.ReasonStoreAtRisk)
		}, nil},
		"replaced": {
			func(_ *Facts, x *explain.Fence) { x.Fault, x.NeedsPromotion = "b was replaced", true },
			[]string{"failed active-cluster*b was replaced*causewayctl promote shop/checkout"},
		},
		"stale manifest": {
			func(f *Facts, _ *explain.Fence) {
				f.Policies.Value = refused("checkout", api.ConditionAccepted, api.ReasonStalePromotion)
			},
			[]string{"warning fence-safe*shop/db is refused: why"},
		},
		"another service": {func(f *Facts, x *explain.Fence) {
			x.Service, x.Fault, f.Policies.Value = "shop/other", "no store", refused("other", api.ConditionAccepted, api.ReasonStalePromotion)
		}, nil},
		"policies unread":           {func(f *Facts, _ *explain.Fence) { f.Policies.Err = errForbidden }, []string{"skipped fence-safe"}},
		"policies unread, no fence": {func(f *Facts, _ *explain.Fence) { f.Policies.Err, f.Status.Value.Fences = errForbidden, nil }, nil},
	} {
		f := healthy(2)
		f.Status.Value.Fences = []explain.Fence{{Service: "shop/checkout", Policy: "a:shop/db", Active: "b", Promotion: 2}}
		c.plant(f, &f.Status.Value.Fences[0])
		if got := findings(t, Judge(f)); !slices.EqualFunc(got, c.want, matches) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
