package routing_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// blueGreen has us-east and green in one region, and us-west beside them.
func blueGreen(rules federation.Rules) routing.Inputs {
	in := ordered(func(p *federation.Policy) { p.Rules = rules })
	in.Members["green"] = federation.Member{Name: "green", Region: "us-east"}
	in.Exports[checkout], in.Health["green"] = append(in.Exports[checkout], export("green", 3)), held("green", 2)
	in.Verdicts["green"] = in.Verdicts["us-east"]
	return in
}

func TestRulesByCluster(t *testing.T) {
	weights := func(blue, green uint32) federation.Rules {
		return federation.Rules{ClusterWeights: []federation.ClusterWeight{{Cluster: "us-east", Weight: blue}, {Cluster: "green", Weight: green}}}
	}
	active := federation.Active{Cluster: "green", Lease: time.Minute}
	for name, c := range map[string]struct {
		rules   federation.Rules
		down    federation.ClusterName
		want    routing.Shares
		targets int
	}{
		"weights split a region":         {weights(95, 5), "", routing.Shares{"us-east": 950, "green": 50}, 3},
		"weight 0 gets nothing":          {weights(100, 0), "", routing.Shares{"us-east": 1000}, 3},
		"weight 0 is a fallback":         {weights(100, 0), "us-east", routing.Shares{"green": 1000}, 2},
		"a lost share goes to the other": {weights(50, 50), "green", routing.Shares{"us-east": 1000}, 2},
		"an order":                       {federation.Rules{Clusters: []federation.ClusterName{"green", "us-west"}}, "", routing.Shares{"green": 1000}, 3},
		"an order fails over":            {federation.Rules{Clusters: []federation.ClusterName{"green", "us-west"}}, "green", routing.Shares{"us-west": 1000}, 2},
		"active is the only target":      {federation.Rules{Active: active}, "", routing.Shares{"green": 1000}, 1},
		"active never fails over":        {federation.Rules{Active: active}, "green", routing.Shares{}, 0},
		"paused has no target":           {federation.Rules{Active: federation.Active{Cluster: "green", Paused: true}}, "", routing.Shares{}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			in := blueGreen(c.rules)
			if c.down != "" {
				in.Health[c.down] = held(c.down, 0)
			}
			got := routing.Shares{}
			for _, candidate := range routing.Decide(in, port).Candidates {
				if candidate.Share > 0 {
					got[candidate.Cluster] = candidate.Share
				}
			}
			if targets := clusters(t, in); !maps.Equal(got, c.want) || len(targets) != c.targets {
				t.Errorf("shares %v of %v, want %v of %d targets", got, targets, c.want, c.targets)
			}
		})
	}
}

func TestAnActiveClusterBindsAlthoughAnOlderPolicyDecides(t *testing.T) {
	in := blueGreen(federation.Rules{Regions: []federation.Region{"us-west"}})
	younger := &federation.Policy{PolicyVersion: asks(), Order: 2}
	younger.Active = federation.Active{Cluster: "green", Lease: time.Minute}
	in.Policies = append(in.Policies, younger)
	if got := clusters(t, in); !slices.Equal(got, []federation.ClusterName{"green"}) {
		t.Errorf("targets %v", got)
	}
}
