package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

func active(order uint64, c federation.ClusterName, promotion uint32) federation.Policy {
	p := policy("db", order)
	p.Active = federation.Active{Cluster: c, Lease: time.Minute, Promotion: promotion}
	return p
}

func TestAStaleManifestIsRefused(t *testing.T) {
	p := mustMake(t, world(active(1, "us-west", 2)), apply(active(0, "us-east", 1)))
	if o := p.Policies[0]; o.Action != plan.Refused || !strings.Contains(o.Why, "promotion 2 of shop/checkout to us-west is in force") || p.Changes() {
		t.Errorf("changes %t, %+v", p.Changes(), o)
	}
}

func TestAFenceOutlivesItsPolicy(t *testing.T) {
	for name, change := range map[string]plan.Change{
		"deleted":        {Delete: []federation.PolicyID{policy("db", 0).ID}},
		"without active": apply(policy("db", 0, "us-east")),
	} {
		p := mustMake(t, world(active(1, "us-west", 1)), change)
		lifted := slices.ContainsFunc(p.Services, func(s plan.Service) bool {
			return slices.ContainsFunc(s.Consumers, func(c plan.Consumer) bool { return c.After.Active != "us-west" })
		})
		if lifted || p.Policies[0].Action == plan.Refused {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
