package reconcile

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

func TestAClusterThatItsOwnRuleForbidsFailsThePreflightCheck(t *testing.T) {
	allowing := func(regions ...federation.Region) federation.Policy {
		p := federation.Policy{ID: federation.PolicyID{Namespace: "shop", Name: "p"}}
		p.Targets, p.Residency = []federation.ServiceName{checkout}, federation.Residency{AllowedRegions: regions}
		return p
	}
	strict, loose := allowing("us-west"), allowing("us-west", "us-east")
	for name, c := range map[string]struct {
		own, published federation.Policy
		refused, lasts bool
	}{
		"loosened in the author only":               {strict, loose, true, true},
		"to be loosened by the promotion":           {strict, strict, true, false},
		"loosened here, and then by the promotion":  {loose, strict, false, false},
		"loosened everywhere, before the promotion": {loose, loose, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			r, st := ready(), stored()
			c.published.ID.Origin, c.published.Order = "us-west", 1
			st.Policies = []*federation.Policy{&c.published}
			r.store(st)
			r.in.Spec.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east"}, "us-west": {Region: "us-west"}}
			r.in.Local.Residency = &LocalResidency{Epoch: r.in.Epoch, Policies: []federation.Policy{c.own}}
			r.report(table.GatewayReport{Instance: "gw-1"})
			r.in.Looks = []federation.Look{{ID: "promotion", Clusters: []federation.ClusterName{"us-east"}, Ports: []federation.ServicePort{port}}}
			v, _ := r.looking(5, 0)
			shift := destination.Shift{Port: port, From: []federation.ClusterName{"us-west"}, To: []federation.ClusterName{"us-east"}}
			assessed := v.evidence().Assess(federation.MovePromotion, shift)
			d := destination.Decide(destination.Move{Kind: federation.MovePromotion, Ports: []destination.Assessment{assessed}})
			if (d.Action == federation.MoveRefuse) != c.refused || strings.Contains(d.Why, "us-east:shop/p (allowedRegions)") != c.refused {
				t.Errorf("the decision is %+v", d)
			}
			r.in.Looks = nil
			if v, _ = r.looking(70, 0); (len(v.FailedDestinations()) > 0) != c.lasts {
				t.Errorf("a minute later: %v", v.FailedDestinations())
			}
		})
	}
}
