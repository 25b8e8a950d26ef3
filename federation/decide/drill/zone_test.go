package drill

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestADrillOfAZoneCutsItsGatewaysAlone(t *testing.T) {
	all := members{"a": {Name: "a"}, "b": {Name: "b", Gateways: []federation.GatewayAddress{{Instance: "gw-0", Zone: "z1"}, {Instance: "gw-1", Zone: "z2"}, {Instance: "gw-2", Zone: "z1"}}}}
	spec := federation.DrillSpec{Target: federation.DrillTarget{Cluster: "b", Zone: "z1", Gateway: federation.ZoneGateways}, Fault: federation.Fault{Kind: federation.FaultBlackHole}}
	for self, want := range map[federation.ClusterName][]federation.Cut{
		"a": {{Cluster: "b", Gateway: "gw-0", Deaf: true}, {Cluster: "b", Gateway: "gw-2", Deaf: true}},
		"b": {{Cluster: "a", Own: "gw-0", Deaf: true}, {Cluster: "a", Own: "gw-2", Deaf: true}},
	} {
		order, _ := Orders(self, federation.DrillRun{DrillSpec: spec, Phase: federation.DrillInjected}, all)
		if diff := cmp.Diff(want, order.Cuts); diff != "" {
			t.Errorf("%s: %s", self, diff)
		}
	}
	if got := losses(all, []federation.DrillSpec{spec}); len(got) != 1 || got[0].String() != "zone=z1,cluster=b" {
		t.Errorf("the pre-flight loses %v", got)
	}
	if why := unknown(spec.Target, all); why != "" {
		t.Error(why)
	}
	if spec.Target.Zone = "z3"; !strings.Contains(unknown(spec.Target, all), `no gateway in zone "z3"`) {
		t.Error("an unknown zone is accepted")
	}
}
