package engine

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestUDPPortIsServedApart(t *testing.T) {
	r := ready(t)
	udpPort := federation.ServicePort{Service: checkout, Port: 80, Protocol: federation.UDP}
	exports := slices.Clone(state().Exports[checkout])
	for i := range exports {
		exports[i].OtherPorts = []federation.ExportedPort{{Port: 80, Protocol: federation.UDP}, {Port: 80, Protocol: federation.SCTP}}
	}
	s := state()
	s.Exports[checkout] = exports
	r.onState(s)
	overUDP := []string{"10.0.1.2:2053", "10.0.1.3:2053"}
	r.SetUDPEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Ready: overUDP, Total: 2}})
	r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Ready: []string{"10.0.1.2:1053"}, Total: 1}})
	r.OnReport(table.GatewayReport{Instance: "gw-1"})
	r.round()
	if own := r.View().Own; len(own) != 2 || own[port].Ready != 1 || own[udpPort].Ready != 2 || own[udpPort].Capacity != 2 || own[udpPort].Total != 2 {
		t.Errorf("it tells %+v", own)
	}
	if served := r.tables[len(r.tables)-1].Served; len(served) != 2 || !slices.Equal(served[udpPort].Endpoints, overUDP) {
		t.Errorf("served is %+v", served)
	}
}
