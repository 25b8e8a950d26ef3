package routing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestANarrowerPolicyNamesWhatItDrops(t *testing.T) {
	platform := ruledBy(federation.Rules{Regions: []federation.Region{"us-east", "us-west"}, HoldAfter: time.Minute, Residency: federation.Residency{DeniedRegions: []federation.Region{"eu-west"}}})[0]
	platform.ID.Origin, platform.ID.Name, platform.Scope, platform.Targets = "hub", "platform", federation.ScopeNamespace, nil
	session := federation.HTTPPolicy{Session: federation.HTTPSession{Cookie: "route"}}
	for want, rules := range map[string]federation.Rules{
		"from hub:shop/platform: regions us-east, us-west; manual failback after a failure of 1m0s.": {HTTP: session},
		"from hub:shop/platform: manual failback after a failure of 1m0s.":                           {Clusters: []federation.ClusterName{"us-west"}},
		"": {Regions: []federation.Region{"us-west"}, HoldAfter: time.Second},
	} {
		team := ruledBy(rules)[0]
		got := strings.Join(routing.Dropped(team, []*federation.Policy{platform, team}, nil), "")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q, want %q", got, want)
		}
		if team.Targets[0].Namespace, team.ID.Namespace = "other", "other"; routing.Dropped(team, []*federation.Policy{platform}, nil) != nil {
			t.Error("a service of another namespace loses something")
		}
	}
}
