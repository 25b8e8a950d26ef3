package engine

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestWhatIsServedFollowsEverythingThatItIsMadeOf(t *testing.T) {
	r := ready(t)
	const elsewhere = "10.0.1.2:8080"
	r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Ready: []string{elsewhere}, Total: 1, Connections: 100}})
	served := func() table.Served {
		r.round()
		return r.tables[len(r.tables)-1].Served[port]
	}
	if got := served(); len(got.Endpoints) != 1 || got.Endpoints[0] != elsewhere || got.Limit != 100 {
		t.Errorf("with other endpoints: %+v", got)
	}
	for _, gateway := range []string{"gw-1", "gw-2"} {
		r.OnReport(table.GatewayReport{Instance: gateway})
	}
	if got := served(); got.Limit != 50 {
		t.Errorf("with two gateways each takes %d of 100 connections", got.Limit)
	}
	r.OnGone("gw-1")
	if got := served(); got.Limit != 100 {
		t.Errorf("with one gateway left it takes %d of 100 connections", got.Limit)
	}
	s := state()
	s.Exports = map[federation.ServiceName][]federation.Export{checkout: s.Exports[checkout][1:]} // us-west's
	r.onState(s)
	if got := served(); got.Port == port {
		t.Errorf("it is not exported any more: %+v", got)
	}
}
