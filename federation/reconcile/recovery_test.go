package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// sees is the report of a gateway that has applied the last table, and has that path to us-west.
func (r *rig) sees(instance string, state table.PathState, silence time.Duration) {
	r.report(table.GatewayReport{Instance: instance, Applied: r.routes.table.Version, Paths: []table.PathReport{
		{Cluster: "us-west", Address: "10.0.0.9:15443", State: state, Silence: silence, RTT: 60 * time.Millisecond},
	}})
}

// losingWest is a leader whose policy prefers us-west, which its two gateways have just found silent for 600 ms.
func losingWest(t *testing.T, runs map[string]federation.DrillRun) *rig {
	t.Helper()
	r, s := ready(), stored()
	p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "checkout"}, Order: 1}
	p.Targets, p.Regions = []federation.ServiceName{checkout}, []federation.Region{"us-west", "us-east"}
	s.Policies, s.DrillRuns = []*federation.Policy{p}, runs
	r.store(s)
	for r.now < time.Minute {
		r.now += time.Second
		r.sees("gw-1", table.PathUp, 0)
		r.sees("gw-2", table.PathUp, 0)
		r.step()
	}
	r.recoveries = recoveries{}
	r.now += time.Second
	r.sees("gw-1", table.PathDown, 700*time.Millisecond)
	r.sees("gw-2", table.PathDown, 600*time.Millisecond)
	if v := r.step().View; len(v.Failovers) != 1 || !v.Recovering() {
		t.Fatalf("the failovers are %+v, after %+v", v.Failovers, v.Decisions[port])
	}
	return r
}

func TestRecoveryLastsFromTheLastAnswerUntilAllGatewaysHaveTheRoutes(t *testing.T) {
	r := losingWest(t, nil)
	r.now += 20 * time.Millisecond
	r.sees("gw-1", table.PathDown, time.Second)
	waiting := r.step()
	if len(waiting.Recovered) != 0 {
		t.Fatalf("recovered while gw-2 has the old routes: %+v", waiting.Recovered)
	}
	r.now += 30 * time.Millisecond
	r.sees("gw-2", table.PathDown, time.Second)
	r.now += 400 * time.Millisecond // a late round is not part of it
	out := r.step()
	got := out.View.Failovers[0]
	if got.Recovery != 650*time.Millisecond || got.Recovering || got.From != "us-west" || got.To != "us-east" || got.Count != 1 || got.Drill != "" {
		t.Errorf("the failover is %+v", got)
	}
	if len(out.Recovered) != 1 || len(r.step().Recovered) != 0 {
		t.Error("it is not reported exactly once")
	}
	if !waiting.View.Recovering() {
		t.Error("an earlier View has changed")
	}
}

func TestALeaderThatStepsDownTimesNoRecovery(t *testing.T) {
	r := losingWest(t, nil)
	r.in.Epoch = 0
	if out := r.step(); len(out.Recovered) != 0 || out.View.Recovering() || out.View.Failovers[0].Recovery != 0 {
		t.Errorf("the failovers are %+v", out.View.Failovers)
	}
}

func TestOnlyADrillOfTheLeftClusterExplainsAFailover(t *testing.T) {
	for name, c := range map[string]struct {
		phase  federation.DrillPhase
		target federation.DrillTarget
		want   string
	}{
		"its region":        {federation.DrillInjected, federation.DrillTarget{Region: "us-west"}, "d"},
		"the link":          {federation.DrillInjected, federation.DrillTarget{From: "us-west", To: "us-east"}, "d"},
		"another region":    {federation.DrillInjected, federation.DrillTarget{Region: "eu-west"}, ""},
		"another service":   {federation.DrillInjected, federation.DrillTarget{Region: "us-west", Service: federation.ServiceName{Name: "cart"}}, ""},
		"a drill long over": {federation.DrillPassed, federation.DrillTarget{Region: "us-west"}, ""},
	} {
		r := losingWest(t, map[string]federation.DrillRun{"d": {Run: "7", Phase: c.phase, DrillSpec: federation.DrillSpec{Target: c.target}}})
		if got := r.step().View.Failovers[0]; got.Drill != c.want || (got.Run == "7") != (c.want != "") {
			t.Errorf("%s: the drill is %q, its run %q; want %q", name, got.Drill, got.Run, c.want)
		}
	}
}

func TestTheHistoryOfFailoversIsBounded(t *testing.T) {
	r := ready()
	moves := make([]Failover, maxEventPorts+1)
	for i := range moves {
		moves[i] = Failover{Port: port, From: "us-west", To: "us-east", Cause: causePreferred}
	}
	var h recoveries
	for range maxFailoverEvents + 1 {
		h.update(r.round(), moves, table.Version{Epoch: r.in.Epoch}, nil)
	}
	if first := h.events[0]; len(h.events) != maxFailoverEvents || first.ID != 2 || first.Count != len(moves) || len(first.Ports) != maxEventPorts || first.Recovering {
		t.Errorf("%d events, the first is number %d with %d of %d ports", len(h.events), first.ID, len(first.Ports), first.Count)
	}
}
