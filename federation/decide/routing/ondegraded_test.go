package routing_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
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
		step.want.FailuresOnly = step.rules.Degraded != federation.DegradedMove
		if got := router.Table().Routes[port].Degraded; got != step.want {
			t.Errorf("step %d: got %+v, want %+v", i, got, step.want)
		}
	}
}

func TestDegradedIsInherited(t *testing.T) {
	const move, onFailure, report = federation.DegradedMove, federation.DegradedMoveOnFailure, federation.DegradedReport
	named := func(action federation.DegradedAction, first federation.Region) federation.PolicyVersion {
		return federation.PolicyVersion{Targets: []federation.ServiceName{port.Service}, Rules: federation.Rules{Degraded: action, Regions: []federation.Region{first}}}
	}
	defaults := func(action federation.DegradedAction) federation.PolicyVersion {
		return federation.PolicyVersion{Scope: federation.ScopeFederation, Rules: federation.Rules{Degraded: action}}
	}
	residency := named(move, "")
	residency.Regions, residency.Residency.MaxPolicyAge = nil, time.Hour
	var router routing.Router
	in := world()
	in.Served = map[federation.ServicePort]table.Served{port: {Port: port}}
	for name, c := range map[string]struct {
		decides, other federation.PolicyVersion
		want           federation.DegradedAction
	}{
		"in the defaults":                 {named("", "us-east"), defaults(move), move},
		"a policy opts out":               {named(onFailure, "us-east"), defaults(move), ""},
		"Report in the defaults":          {named("", "us-east"), defaults(report), report},
		"by a later copy":                 {named("", "us-east"), named(move, "us-east"), ""},
		"by the loser of a conflict":      {named("", "us-east"), named(move, "us-west"), ""},
		"beside a residency":              {defaults(onFailure), residency, move},
		"beside a residency, over Report": {defaults(report), residency, move},
	} {
		in.Policies = []*federation.Policy{
			{ID: federation.PolicyID{Origin: "us-west", Namespace: "shop", Name: "p"}, Order: 1, PolicyVersion: c.decides},
			{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "p"}, Order: 2, PolicyVersion: c.other},
		}
		for _, p := range in.Policies {
			if p.Scope == federation.ScopeFederation {
				p.ID = federation.DefaultsOf(p.ID.Origin)
			}
		}
		router.Update(in, routing.News{}, 0)
		route, pods := router.Table().Routes[port], router.Table().Served[port].Degraded
		if pods.Action != c.want || route.Degraded != (federation.DegradedPolicy{Off: c.want == report, FailuresOnly: c.want != move}) {
			t.Errorf("%s: %s decides, with %+v, and %+v for pods", name, route.Rule, route.Degraded, pods)
		}
	}
}
