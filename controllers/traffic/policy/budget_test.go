package policy

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestAPolicyNamesTheCallersThatBurnItsErrorBudget(t *testing.T) {
	checkout, cart := federation.ServiceName{Namespace: "shop", Name: "checkout"}, federation.ServiceName{Namespace: "shop", Name: "cart"}
	held := &reconcile.HeldPolicy{Holds: true}
	held.ID, held.Version.Targets = federation.PolicyID{Origin: "eu-west", Namespace: "shop", Name: "slo"}, []federation.ServiceName{checkout}
	held.Version.Objectives.Availability = 999_000
	view := &reconcile.View{}
	view.Policies, view.Presence = []*reconcile.HeldPolicy{held}, map[federation.ClusterName]federation.Presence{
		"us-west": {Calls: []federation.ServiceCalls{{Service: cart, Burning: true}, {Service: checkout, Burning: true}}},
		"us-east": {Calls: []federation.ServiceCalls{{Service: checkout}}},
	}
	policy := &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "slo"}}
	warnBurning(view, policy)
	c := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionWithinErrorBudget)
	if c == nil || c.Status != metav1.ConditionFalse || !strings.HasPrefix(c.Message, "calls to shop/checkout from us-west use up") {
		t.Errorf("got %v", c)
	}
	delete(view.Presence, "us-west")
	if warnBurning(view, policy); len(policy.Status.Conditions) > 0 {
		t.Errorf("after the burn: %v", policy.Status.Conditions)
	}
}
