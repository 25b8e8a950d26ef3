package routing_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

var udpPort = federation.ServicePort{Service: checkout, Port: 80, Protocol: federation.UDP}

// udpWorld is world with 80/UDP beside 80/TCP, ready in both exporters.
func udpWorld() routing.Inputs {
	in := world()
	for i := range in.Exports[checkout] {
		x := &in.Exports[checkout][i]
		x.EarlyData, x.OtherPorts = true, []federation.ExportedPort{{Name: "quic", Port: 80, Protocol: federation.UDP}}
		in.Health[x.Cluster][udpPort] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: x.Cluster, Port: udpPort, Ready: 2, Total: 2}}
	}
	in.Egress[udpPort] = routing.EgressPort{Port: 20001, AppProtocol: "http"}
	return in
}

func TestUDPPortIsRoutedByItsOwnExportsAndHealth(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*routing.Inputs)
		tcp, udp federation.ClusterName
	}{
		"both are ready":              {func(*routing.Inputs) {}, "us-east", "us-east"},
		"an operator without UDP":     {func(in *routing.Inputs) { in.Exports[checkout][1].OtherPorts = nil }, "us-east", "us-west"},
		"no endpoint is ready on UDP": {func(in *routing.Inputs) { in.Health["us-east"][udpPort] = federation.HeldRecord{} }, "us-east", "us-west"},
		"no endpoint is ready on TCP": {func(in *routing.Inputs) { in.Health["us-east"][port] = federation.HeldRecord{} }, "us-west", "us-east"},
	} {
		in := udpWorld()
		c.change(&in)
		result, _ := routing.Compute(in, routing.State{}, 0)
		tcp, udp := result.Table.Routes[port], result.Table.Routes[udpPort]
		if tcp.Tiers[0].Targets[0].Cluster != c.tcp || udp.Tiers[0].Targets[0].Cluster != c.udp {
			t.Errorf("%s: TCP goes to %v, UDP to %v", name, tcp.Tiers, udp.Tiers)
		}
		if udp.EgressPort != 20001 || udp.AppProtocol != "" || udp.EarlyData || !tcp.EarlyData {
			t.Errorf("%s: the routes are %+v and %+v", name, tcp, udp)
		}
	}
}

func TestResidencyBindsUDPPorts(t *testing.T) {
	in := udpWorld()
	in.Exports[checkout][0].Residency = federation.Residency{DeniedRegions: []federation.Region{"us-east"}}
	in.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east"}, "us-west": {Region: "us-west"}, "eu-west": {Region: "eu-west"}}
	in.Served = map[federation.ServicePort]table.Served{udpPort: {Port: udpPort}}
	result, _ := routing.Compute(in, routing.State{}, 0)
	route := result.Table.Routes[udpPort]
	if len(route.Tiers) != 1 || route.Tiers[0].Targets[0].Cluster != "us-west" || len(result.Table.Served[udpPort].Residencies) != 1 {
		t.Errorf("the route is %+v, served is %+v", route, result.Table.Served)
	}
}

func TestPlansAndSimulationsCoverUDPPorts(t *testing.T) {
	if _, has := routing.NewAtlas(routing.Fleet{Inputs: udpWorld()}).Exported()[udpPort]; !has {
		t.Error("the UDP port is not among the exported ones")
	}
}
