package plan_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

func TestAClusterThatMayNotCallIsNoImporterAndThePlanSaysSo(t *testing.T) {
	type names = []federation.ClusterName
	w := world()
	for i, audience := range []names{{"us-east"}, {"us-east", "us-west"}, {"us-east", "us-west"}} {
		w.Inputs.Exports[checkout][i].Audience = &federation.Audience{Restricted: true, Clusters: audience}
	}
	s := mustMake(t, w, apply(policy("p", 0, "eu-west", "us-east"))).Services[0]
	if diff := cmp.Diff(map[federation.ClusterName]string{"us-east": "us-east eu-west", "us-west": "us-west us-east"}, goes(s)); diff != "" || s.Importers != 2 {
		t.Errorf("%d importers; %s", s.Importers, diff)
	}
	want := []plan.Denial{{Cluster: "eu-west", Exporters: names{"eu-west", "us-east", "us-west"}, NoImport: true}, {Cluster: "us-west", Exporters: names{"eu-west"}}}
	if diff := cmp.Diff(want, s.Denials); diff != "" {
		t.Error(diff)
	}
}
