package reconcile

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

func TestAGateWatchesMoreServicesThanAPresenceHolds(t *testing.T) {
	failing, slow := table.PortCalls{Outcomes: 100, Failed: 50}, table.PortCalls{Outcomes: 100, Slowest: time.Minute}
	for _, last := range []table.PortCalls{failing, slow} {
		r, st, state, verdict := ready(), rolling(federation.RolloutProgressing), rollout.State{}, ""
		p, calls := st.Policies[0], map[federation.ServicePort]table.PortCalls{}
		p.Targets, p.Rollout = nil, &federation.RolloutPlan{Bake: time.Hour, MaxErrors: federation.Measure{Known: true, PerMille: 100}, MaxLatency: time.Second}
		for n := range 200 {
			p.Targets = append(p.Targets, federation.ServiceName{Namespace: "shop", Name: fmt.Sprintf("s%03d", n)})
			calls[federation.ServicePort{Service: p.Targets[n], Port: 80}] = table.PortCalls{Outcomes: 100, Failed: 5, Slowest: time.Millisecond}
		}
		calls[federation.ServicePort{Service: p.Targets[199], Port: 80}] = last
		for ; r.now < 30*time.Second && verdict == ""; r.now += time.Second {
			r.store(st)
			r.follows("gw-1", calls)
			presence := r.step().Presence
			if len(presence.Calls) > federation.MaxPresenceCalls {
				t.Fatalf("the store would cut %d services", len(presence.Calls))
			}
			st.Presence = map[federation.ClusterName]federation.Presence{"us-east": presence}
			var d rollout.Decision
			if d, state = rollout.Step(r.RolloutInputs(r.in, r.now), r.now, state); len(d.Put) > 0 {
				verdict = d.Put[0].Reason + ": " + d.Put[0].Message
			}
		}
		if !strings.HasPrefix(verdict, rollout.ReasonGateFailed) || !strings.Contains(verdict, "shop/s199") {
			t.Errorf("%+v: the coordinator says %q", last, verdict)
		}
	}
}

// failedCheck is a leader whose pods have failed a preflight check, which us-west has passed.
func failedCheck(t *testing.T) (*rig, *View) {
	t.Helper()
	r := ready()
	r.in.Local.Holds = &KeptHolds{Epoch: r.in.Epoch}
	r.report(table.GatewayReport{Instance: "gw-1"})
	r.in.Looks = []federation.Look{{ID: "drain", Clusters: []federation.ClusterName{"us-east"}, Ports: []federation.ServicePort{port}}}
	v, _ := r.looking(5, 8)
	if len(v.FailedDestinations()) != 1 {
		t.Fatalf("after the check: %v", v.FailedDestinations())
	}
	return r, v
}

func TestAFailedPreflightCheckOutlivesItsLeader(t *testing.T) {
	for _, source := range []string{"the presence", "the record"} {
		old, v := failedCheck(t)
		r := ready()
		r.in.Epoch++
		r.report(table.GatewayReport{Instance: "gw-1"})
		if source == "the presence" {
			r.store(*old.in.Store.State)
		} else {
			r.in.Local.Holds = &KeptHolds{Epoch: r.in.Epoch, Record: *v.HoldRecord}
		}
		endpoints := r.in.Local.TCP
		r.in.Local.TCP = nil
		if checks := r.step().Presence.Moves.Checks; len(checks) != 1 || checks[0].Failure == "" {
			t.Errorf("from %s, before its endpoints are known: %+v", source, checks)
		}
		r.in.Local.TCP = endpoints
		if v, _ := r.looking(200, 8); len(v.FailedDestinations()) != 1 {
			t.Errorf("from %s: %v", source, v.FailedDestinations())
		}
		if v, _ := r.looking(70, 0); len(v.FailedDestinations()) > 0 {
			t.Errorf("from %s, after the repair: %v", source, v.FailedDestinations())
		}
	}
}

func TestAFailedPreflightCheckStandsWhileItsClusterHasNoLeader(t *testing.T) {
	r, st := ready(), stored()
	checks := func(failure string) federation.Presence {
		return federation.Presence{Moves: federation.MoveReport{Checks: []federation.Finding{{Service: port, Evidence: federation.EvidenceChecks, Failure: failure}}}}
	}
	for i, c := range []struct {
		presence map[federation.ClusterName]federation.Presence
		failed   int
	}{
		{map[federation.ClusterName]federation.Presence{"us-east": checks(""), "us-west": checks("status 500")}, 1},
		{map[federation.ClusterName]federation.Presence{"us-east": checks("")}, 1},
		{map[federation.ClusterName]federation.Presence{"us-east": checks("")}, 1},
		{map[federation.ClusterName]federation.Presence{"us-east": checks(""), "us-west": checks("")}, 0},
		{map[federation.ClusterName]federation.Presence{"us-east": checks("")}, 0},
	} {
		st.Presence = c.presence
		r.store(st)
		if got := r.step().View.FailedDestinations(); len(got) != c.failed {
			t.Errorf("step %d: %v", i, got)
		}
		if world, _ := r.World(); (len(world.Presence["us-west"].Moves.Checks) > 0 && world.Presence["us-west"].Moves.Checks[0].Failure != "") != (c.failed > 0) {
			t.Errorf("step %d: plans are made from %+v", i, world.Presence)
		}
	}
}

// manyPorts is a leader that exports and serves that many ports of checkout.
func manyPorts(n uint16) (r *rig, ports []federation.ServicePort) {
	r, st := ready(), stored()
	e := &st.Exports[checkout][0]
	e.Ports = nil
	for number := range n {
		e.Ports = append(e.Ports, federation.ExportedPort{Port: 1000 + number, Protocol: federation.TCP})
		r.in.Local.TCP[checkout][1000+number] = PortEndpoints{Ready: []string{"10.0.1.1:8080"}, Total: 1}
		ports = append(ports, federation.ServicePort{Service: checkout, Port: 1000 + number})
	}
	r.store(st)
	return r, ports
}

// check has a gateway answer a preflight check of some ports, of which one fails. It returns the findings that fit into a presence.
func (r *rig) check(id string, ports []federation.ServicePort, fails federation.ServicePort) []federation.Finding {
	r.now += time.Second
	r.in.Wall = r.in.Wall.Add(time.Second)
	r.in.Looks = []federation.Look{{ID: id, Clusters: []federation.ClusterName{"us-east"}, Ports: ports}}
	report := table.GatewayReport{Instance: "gw-1"}
	r.report(report)
	for _, o := range r.step().Looks {
		for _, c := range o.Checks[:min(len(o.Checks), federation.MaxOrderedChecks)] {
			result := table.LookResult{Look: o.Run, Port: c.Port, Check: federation.StandbyCheck{Check: c.String(), Sent: 8}}
			if c.Port == fails {
				result.Check.Failed = 8
			}
			report.Looks = append(report.Looks, result)
		}
	}
	r.report(report)
	found := r.step().Presence.Moves.Checks
	return found[:min(len(found), federation.MaxLookPorts)]
}

func isFailure(f federation.Finding) bool { return f.Failure != "" }

func TestNewerPassesPushNoFailureOutOfThePresence(t *testing.T) {
	r, ports := manyPorts(2 * federation.MaxLookPorts)
	r.check("first", ports[:federation.MaxLookPorts], ports[0])
	if !slices.ContainsFunc(r.check("second", ports[federation.MaxLookPorts:], ports[0]), isFailure) {
		t.Error("the failure of the first check is gone")
	}
}

func TestAPreflightCheckSendsMoreChecksThanOneOrderHolds(t *testing.T) {
	r, ports := manyPorts(federation.MaxLookPorts)
	st := r.in.Store.State
	st.Drills = []federation.Drill{{Origin: "us-east"}}
	for _, p := range ports {
		for _, name := range []string{"a", "b", "c"} {
			st.Drills[0].DrillSpec.Checks = append(st.Drills[0].DrillSpec.Checks, federation.DrillCheck{Service: checkout, Port: p.Port, Method: federation.MethodGRPC, GRPCService: name})
		}
	}
	if !slices.ContainsFunc(r.check("drain", ports, ports[len(ports)-1]), isFailure) {
		t.Error("the last port is not checked")
	}
}

func TestTheFailuresOfAGatewayThatHasGoneStayInADrill(t *testing.T) {
	r, st := ready(), stored()
	st.DrillRuns = map[string]federation.DrillRun{"d": {Name: "d", Run: "1", Phase: federation.DrillInjected}}
	r.store(st)
	for instance, failed := range map[string]uint32{"gw-1": 0, "gw-2": 7} {
		r.report(table.GatewayReport{Instance: instance, Drills: []federation.DrillReading{{Drill: "d", Run: "1", Service: port, From: "us-west", Connections: 10, Failed: failed}}})
	}
	r.step()
	r.in.Gateways = Gateways{"gw-1": r.in.Gateways["gw-1"]}
	if got := r.step().Presence.Drills; len(got) != 1 || got[0].Failed != 7 {
		t.Errorf("the cluster reports %+v", got)
	}
}

func TestAClusterSaysHowManyPortsItHasToMeasure(t *testing.T) {
	for _, c := range []struct {
		target   federation.DrillTarget
		imported bool
		want     string
	}{
		{federation.DrillTarget{Cluster: "us-west"}, true, "[{d 1 1 <nil>}]"},
		{federation.DrillTarget{Cluster: "us-west"}, false, "[{d 1 0 <nil>}]"},
		{federation.DrillTarget{Cluster: "us-west", Except: "shop/checkout"}, true, "[{d 1 0 <nil>}]"},
		{federation.DrillTarget{Cluster: "us-east"}, true, "[]"},
	} {
		r, st := ready(), stored()
		st.DrillRuns = map[string]federation.DrillRun{"d": {Name: "d", Run: "1", Phase: federation.DrillBaseline, DrillSpec: federation.DrillSpec{Target: c.target}}}
		r.store(st)
		if !c.imported {
			clear(r.in.Local.Egress)
		}
		if got := fmt.Sprint(r.step().Presence.DrillScopes); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
		if r.store(stored()); len(r.step().Presence.DrillScopes) > 0 {
			t.Errorf("%+v: it is still said after the run", c)
		}
	}
}

func TestAClusterWithManyPortsReportsItsTotalAndItsWorst(t *testing.T) {
	r, st := ready(), stored()
	run := federation.DrillRun{Name: "d", Run: "1", Phase: federation.DrillInjected}
	run.DrillSpec.Target.Cluster, run.Total.Run = "us-west", run.Run
	st.DrillRuns = map[string]federation.DrillRun{"d": run}
	r.store(st)
	report := table.GatewayReport{Instance: "gw-1"}
	for n := range uint16(200) {
		report.Drills = append(report.Drills, federation.DrillReading{
			Drill: "d", Run: "1", Service: federation.ServicePort{Service: checkout, Port: 1 + n}, Injected: true, Connections: 10, Steady: time.Second,
		})
	}
	report.Drills[170].Steady = 9 * time.Second
	r.report(report)
	p := r.step().Presence
	if len(p.Drills) > federation.MaxDrillReadings || p.Drills[0].Steady != 9*time.Second {
		t.Errorf("%d readings, which begin with %+v", len(p.Drills), p.Drills[0])
	}
	if got := p.DrillScopes[0].Summary; got == nil || got.Measured != 200 || got.Recovery != 9*time.Second || got.Connections != 2000 {
		t.Errorf("the summary is %+v", got)
	}
}

func TestAGatewayThatGoesBeforeTheFaultDoesNotSpoilADrill(t *testing.T) {
	r, st := ready(), stored()
	st.DrillRuns = map[string]federation.DrillRun{"d": {Name: "d", Run: "1", Phase: federation.DrillBaseline}}
	r.store(st)
	reading := federation.DrillReading{Drill: "d", Run: "1", Service: port, From: "us-west"}
	r.report(table.GatewayReport{Instance: "gw-2", Drills: []federation.DrillReading{reading}})
	r.step()
	reading.Injected, reading.Connections = true, 10
	r.report(table.GatewayReport{Instance: "gw-1", Drills: []federation.DrillReading{reading}})
	r.in.Gateways = Gateways{"gw-1": r.in.Gateways["gw-1"]}
	if got := r.step().Presence.Drills; len(got) != 1 || !got[0].Injected {
		t.Errorf("the cluster reports %+v", got)
	}
}
