package reconcile

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAFenceNamesWhatItWaitsFor(t *testing.T) {
	r, st := ready(), stored()
	st.Policies = []*federation.Policy{fencePolicy(copyIn("us-east"), 1, "us-east", 1)}
	st.Exports[checkout][1].Fence = federation.Fence{State: federation.FenceClosed}
	r.store(st)
	says := func(want string) {
		t.Helper()
		if got := r.step().View.Status().Fences[0].Closing; !strings.Contains(got, want) || !strings.Contains(got, "the gateways of us-east") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	says("has yet to publish the route table")
	says("a new leading operator waits for one lease of 10s")

	r.now += 2 * testLease
	r.follows("gw-1", nil)
	r.report(table.GatewayReport{Instance: "gw-2"})
	says("in us-east, gateway gw-2 has not applied")

	r.in.Gateways["gw-2"] = Gateway{Report: table.GatewayReport{Instance: "gw-2", Draining: true}, Gone: r.now}
	says("gateway gw-2 has disconnected")

	r.now += 2 * testLease
	if v := r.step().View; len(v.FenceWaits) > 0 || v.Fences[checkout].State != federation.FenceHeld {
		t.Errorf("after the lease: %v, waiting for %v", v.Fences[checkout], v.FenceWaits)
	}
}

func TestStatusForgetsAGatewayThatHasDrainedButNotOneThatHasCrashed(t *testing.T) {
	r := ready()
	r.in.Gateways = Gateways{
		"crashed":  {Report: table.GatewayReport{Instance: "crashed"}},
		"drained":  {Report: table.GatewayReport{Instance: "drained", Draining: true}},
		"draining": {Report: table.GatewayReport{Instance: "draining", Draining: true}, Connected: true},
	}
	if got := r.step().View.Status().Gateways; len(got) != 2 || got[0].Instance != "crashed" || got[1].Instance != "draining" {
		t.Errorf("got %+v", got)
	}
}
