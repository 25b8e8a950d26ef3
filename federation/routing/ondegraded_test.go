package routing_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// One router takes all steps, so each change must also get past its comparison of decisions.
func TestARouteSaysWhetherGatewaysMayLeaveADegradedTarget(t *testing.T) {
	promised := federation.Objectives{Availability: 999_000, LatencyP99: 800 * time.Millisecond}
	var router routing.Router
	in := world()
	for i, step := range []struct {
		rules federation.Rules
		want  federation.DegradedPolicy
	}{
		{},
		{federation.Rules{Degraded: federation.DegradedReport}, federation.DegradedPolicy{Off: true}},
		{federation.Rules{Degraded: federation.DegradedMove}, federation.DegradedPolicy{}},
		{federation.Rules{Mode: federation.ModeAdvise}, federation.DegradedPolicy{Off: true}},
		{federation.Rules{Objectives: promised}, federation.DegradedPolicy{Objectives: promised}},
		{federation.Rules{Mode: federation.ModeManual, Degraded: federation.DegradedMove}, federation.DegradedPolicy{Off: true}},
		{},
		// Beside a residency the field still makes the policy decide.
		{federation.Rules{Degraded: federation.DegradedReport, Residency: federation.Residency{MaxPolicyAge: time.Hour}}, federation.DegradedPolicy{Off: true}},
	} {
		version := asks()
		version.Rules = step.rules
		in.Policies = []*federation.Policy{{ID: federation.PolicyID{Origin: "us-west", Namespace: "shop", Name: "p"}, Order: 1, PolicyVersion: version}}
		router.Update(in, routing.News{}, time.Duration(i)*time.Second)
		if got := router.Table().Routes[port].Degraded; got != step.want {
			t.Errorf("step %d: got %+v, want %+v", i, got, step.want)
		}
	}
}
