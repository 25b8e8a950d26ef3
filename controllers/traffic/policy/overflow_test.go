package policy

import (
	"strings"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestAPromotionThatOverflowsIsInvalid(t *testing.T) {
	var p api.RoutingPolicy
	p.Spec.Active = &api.ActiveCluster{Cluster: "us-east", Promotion: -1}
	if _, err := Wanted("us-east", &p); err == nil || !strings.Contains(err.Error(), "spec.active.promotion") {
		t.Errorf("the policy would be published without its number: %v", err)
	}
}
