package fault

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

func TestADrillMeasuresOnlyTCPPorts(t *testing.T) {
	name := federation.ServiceName{Namespace: "infra", Name: "dns"}
	tcp, udp := federation.ServicePort{Service: name, Port: 53}, federation.ServicePort{Service: name, Port: 53, Protocol: federation.UDP}
	route := routing.Route{Tiers: []routing.Tier{{Targets: []routing.Target{{Cluster: "east", Weight: 1}}}}}
	table := &routing.Table{Routes: map[federation.ServicePort]routing.Route{tcp: route, udp: route}}
	got := concerned(table, federation.Order{Cuts: []federation.Cut{{Cluster: "east"}}})
	if want := []federation.ServicePort{tcp}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
