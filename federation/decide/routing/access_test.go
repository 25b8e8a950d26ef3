package routing_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// withAudience is world with an audience on the export of us-east, the nearest.
func withAudience(in routing.Inputs, a *federation.Audience) routing.Inputs {
	exports := slices.Clone(in.Exports[checkout])
	exports[1].Audience = a
	in.Exports = map[federation.ServiceName][]federation.Export{checkout: exports}
	return in
}

func TestAnExporterThatWeMayNotCallIsNoTargetAndSaysWhy(t *testing.T) {
	in := withAudience(world(), &federation.Audience{Restricted: true, Clusters: []federation.ClusterName{"us-west"}})
	if got := clusters(t, in); !slices.Equal(got, []federation.ClusterName{"us-west"}) {
		t.Errorf("the targets are %v", got)
	}
	d := routing.Decide(in, port)
	step := d.Steps(d.Candidates[1])[routing.CheckMember]
	if d.Denied() || step.Outcome != routing.Out || !strings.Contains(step.Value, "no caller of eu-west") || !strings.Contains(step.Instead, "namespace shop of us-east") {
		t.Errorf("denied %t, step %+v", d.Denied(), step)
	}
}

func TestARouteNeedsCallersWhileAnExporterThatWeMayCallDoes(t *testing.T) {
	var router routing.Router
	in := world()
	for _, c := range []struct {
		audience *federation.Audience
		want     bool
	}{
		{nil, false},
		{&federation.Audience{NeedsCallers: true}, true},
		{&federation.Audience{}, false},
		{&federation.Audience{NeedsCallers: true, Restricted: true}, false},
	} {
		router.Update(withAudience(in, c.audience), routing.News{}, 0)
		if got := router.Table().Routes[port].NeedsCallers; got != c.want {
			t.Errorf("with %+v: %t", c.audience, got)
		}
	}
}

func TestAStandbyIsNoTargetUnlessItIsTheActiveCluster(t *testing.T) {
	in := withAudience(world(), nil)
	in.Exports[checkout][1].Properties = &federation.ServiceProperties{Standby: true}
	if got := clusters(t, in); !slices.Equal(got, []federation.ClusterName{"us-west"}) {
		t.Errorf("the targets are %v", got)
	}
	fence := &federation.Policy{}
	fence.Targets, fence.Active = []federation.ServiceName{checkout}, federation.Active{Cluster: "us-east", Promotion: 1}
	in.Policies = []*federation.Policy{fence}
	if got := clusters(t, in); !slices.Equal(got, []federation.ClusterName{"us-east"}) {
		t.Errorf("under the fence, the targets are %v", got)
	}
}
