package plan_test

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

// followedWorld has cart, which is kept near checkout.
func followedWorld(checkoutPolicy federation.Policy) plan.World {
	follower := policy("cart", 2)
	follower.Targets, follower.Near = []federation.ServiceName{cart}, []federation.ServiceName{checkout}
	w := world(checkoutPolicy, follower)
	for _, e := range w.Inputs.Exports[checkout] {
		e.Service = cart
		w.Inputs.Exports[cart] = append(w.Inputs.Exports[cart], e)
		w.Inputs.Health[e.Cluster][federation.ServicePort{Service: cart, Port: 80}] = w.Inputs.Health[e.Cluster][port]
		w.Inputs.Members[e.Cluster] = federation.Member{Name: e.Cluster, Region: federation.Region(e.Cluster)}
	}
	return w
}

func TestAPlanMovesAndJudgesTheFollowers(t *testing.T) {
	for name, change := range map[string]plan.Change{
		"a drain":  {Drain: []federation.Drain{{ID: federation.PolicyID{Origin: "us-east", Name: "night"}, Region: "us-east", Service: checkout}}},
		"an order": apply(policy("checkout", 0, "us-west")),
	} {
		p := mustMake(t, followedWorld(policy("checkout", 1, "us-east", "us-west")), change)
		follower := p.Services[0]
		if follower.Port.Service != cart || follower.Before["us-east"] != 1 || follower.After["us-west"] != 1 {
			t.Fatalf("%s: %s goes from %v to %v", name, follower.Port, follower.Before, follower.After)
		}
		if len(follower.Destinations) != 1 || follower.Destinations[0].Cluster != "us-west" || !slices.Contains(p.Look().Ports, follower.Port) {
			t.Errorf("%s: the follower's destinations are %+v, and the look is %+v", name, follower.Destinations, p.Look())
		}
	}
}
