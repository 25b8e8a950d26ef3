package policyadopt_test

import (
	"context"
	"slices"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/authortest"
	"github.com/causeway-mesh/causeway/cmd/internal/policyadopt"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// No export controller runs here, so the copies stay in the store, and only the revocations can end them.
func TestKeptRulesEndByDeletionAndDroppedPoliciesLeaveNone(t *testing.T) {
	t.Parallel()
	w, service := authortest.New(t, kube), authortest.Service
	denies := func(region federation.Region) federation.Residency {
		return federation.Residency{DeniedRegions: []federation.Region{region}}
	}
	w.Europe.Apply("residency: {deniedRegions: [eu-west]}", api.ReasonAccepted)
	controllertest.Await(t, "the policy", func() bool { return len(w.West.Engine.View().Policies) == 1 })
	live := w.West.Engine.View().Policies[0].Policy
	word := access.Shared{Service: service, Policies: []access.Policy{{Name: "p"}}, Retired: true, Residencies: []federation.ResidencyCopy{
		{Source: federation.PolicyID{Origin: "us-east", Namespace: service.Namespace, Name: "a"}, Order: 1, Residency: denies("a")},
		{Source: federation.PolicyID{Origin: "us-east", Namespace: service.Namespace, Name: "b"}, Order: 2, Residency: denies("b")},
		{Source: live.ID, Order: live.Order, Residency: live.Residency},
	}}
	if err := w.East.Engine.SetSharedAccess(t.Context(), word); err != nil {
		t.Fatal(err)
	}
	await := func(closed bool, residencies int) {
		t.Helper()
		controllertest.Await(t, "the rules", func() bool {
			return !slices.ContainsFunc([]*authortest.Cluster{w.East, w.West}, func(c *authortest.Cluster) bool {
				view := c.Engine.View()
				return view.Access.Rules(service, nil).Restricts() != closed || len(routing.Rule(view.InForce(), service, view.Exports[service]).Residencies) != residencies
			})
		})
	}
	deleteInOrigin := func(title, says string) {
		t.Helper()
		out, _ := w.East.Run(func(ctx context.Context, a amend.Author) error {
			return policyadopt.Delete(ctx, a, policyadopt.Target{Title: title}, true)
		})
		authortest.Says(t, out, says, title+" of us-east is deleted")
	}
	await(true, 3)
	deleteInOrigin("shop/Access.db", "lets everybody call")
	await(false, 3)
	deleteInOrigin("shop/Residency.db", "not in regions b")
	await(false, 1)
	controllertest.Await(t, "the removal", func() bool {
		return w.East.Engine.RemoveCluster(t.Context(), "eu-west", "", engine.Drop{Policies: true}) == nil
	})
	await(false, 0)
}
