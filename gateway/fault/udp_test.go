package fault

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestADrillMeasuresOnlyTCPPorts(t *testing.T) {
	name := federation.ServiceName{Namespace: "infra", Name: "dns"}
	tcp, udp := federation.ServicePort{Service: name, Port: 53}, federation.ServicePort{Service: name, Port: 53, Protocol: federation.UDP}
	route := table.Route{Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "east", Weight: 1}}}}}
	tbl := &table.Table{Routes: map[federation.ServicePort]table.Route{tcp: route, udp: route}}
	got := concerned(tbl, federation.Order{Cuts: []federation.Cut{{Cluster: "east"}}})
	if want := []federation.ServicePort{tcp}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
