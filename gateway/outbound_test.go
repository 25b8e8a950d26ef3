package gateway_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestAnOutboundOnlyClusterKeepsItsPlaceInTheOrderWhileItsHeartbeatsArrive(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	eu, east, west := start(t, ca, "eu-west"), start(t, ca, "us-east"), start(t, ca, "us-west")
	link(t, eu, east, "gateway-0.outbound-only.invalid.:15443")
	link(t, eu, west, west.address)
	east.serve(t, endpoint(t, named("east")))
	west.serve(t, endpoint(t, named("west")))
	eu.up(t, 2)
	address := eu.route(t, "us-east", "us-west")
	await(t, "an answer over a tunnel of us-east's", func() bool { got, _ := ask(address); return got == "east hello" })
	for range 10 {
		wantAnswer(t, address, "east")
	}
	for _, path := range eu.gw.Report().Paths {
		if path.State != table.PathUp || path.Silence > liveness.ProofMaxAge {
			t.Errorf("the operator is told of no live path: %+v", path)
		}
	}
	east.publish(t, func(x *table.Table) { delete(x.Peers, eu.cluster) })
	eu.up(t, 1)
	wantAnswer(t, address, "west")
}
