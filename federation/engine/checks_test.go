package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var everySecond = federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/", Interval: time.Second}

func (r *rig) asksFor(check federation.HealthCheck) {
	r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Ready: []string{"10.0.1.1:8080"}, Total: 1, Check: check}})
}

func (r *rig) reportsCheck(instance string, failing, checked uint32) {
	r.OnReport(table.GatewayReport{Instance: instance, Checks: map[federation.ServiceName]table.CheckResult{checkout: {Checked: checked, Failing: failing}}})
}

func TestTheHealthRecordHasTheBestGatewaysCheckResult(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(*rig)
		want federation.Measure
	}{
		"no result yet":               {func(r *rig) { r.OnReport(table.GatewayReport{Instance: "gw-1"}) }, federation.Measure{}},
		"all pass":                    {func(r *rig) { r.reportsCheck("gw-1", 0, 3) }, known(0)},
		"one gateway reaches no pod":  {func(r *rig) { r.reportsCheck("gw-1", 3, 3); r.reportsCheck("gw-2", 1, 3) }, known(330)},
		"one gateway runs no checks":  {func(r *rig) { r.reportsCheck("gw-1", 3, 3); r.OnReport(table.GatewayReport{Instance: "gw-2"}) }, known(1000)},
		"one gateway has gone":        {func(r *rig) { r.reportsCheck("gw-1", 3, 3); r.reportsCheck("gw-2", 0, 3); r.OnGone("gw-2") }, known(1000)},
		"one of very many pods lives": {func(r *rig) { r.reportsCheck("gw-1", 999, 1000) }, known(990)},
		"the check is removed":        {func(r *rig) { r.reportsCheck("gw-1", 3, 3); r.asksFor(federation.HealthCheck{}) }, federation.Measure{}},
	} {
		r := ready(t)
		r.asksFor(everySecond)
		c.do(r)
		if got := r.said().Failing; got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestACheckResultStartsARoundAndOnlyANewStateWakesItsExport(t *testing.T) {
	r := ready(t)
	r.asksFor(everySecond)
	r.reportsCheck("gw-1", 0, 3)
	r.round()
	for _, step := range []struct {
		failing uint32
		wakes   bool
	}{{1, true}, {2, false}, {3, true}, {0, true}} {
		for len(r.dirty) > 0 {
			<-r.dirty
		}
		before := r.View()
		if r.reportsCheck("gw-1", step.failing, 3); len(r.dirty) == 0 {
			t.Errorf("%d failing: the result waits for the next tick", step.failing)
		}
		r.round()
		if services, all := r.View().ChangedServices(before); all || slices.Contains(services, checkout) != step.wakes {
			t.Errorf("%d failing: changed are %v, all %t", step.failing, services, all)
		}
	}
}
