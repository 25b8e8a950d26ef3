package fault

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/engine/drillagent"
)

// fleet is a calling cluster's gateway and agent, and a coordinator, on one clock. The target is us-east, and the standby us-west.
type fleet struct {
	*Injector
	now            time.Duration
	table          table.Table
	in             drill.Inputs
	probes, checks atomic.Int64
}

// newFleet imports that many HTTP ports. Port 170 recovers after late, and the others at once.
func newFleet(ports uint16, late time.Duration) *fleet {
	f := &fleet{table: table.Table{Routes: map[federation.ServicePort]table.Route{}}, in: drill.Inputs{
		Self: "eu-west", Runs: map[string]federation.DrillRun{}, Presence: map[federation.ClusterName]federation.Presence{},
		Members: map[federation.ClusterName]federation.Member{},
		Drills: []federation.Drill{{Origin: "eu-west", Name: "d", Run: "1", DrillSpec: federation.DrillSpec{
			Target: federation.DrillTarget{Cluster: "us-east"}, Fault: federation.Fault{Kind: federation.FaultRefuse}, Force: true,
			Duration: 10 * time.Second, Objectives: federation.DrillObjectives{Recovery: 3 * time.Second},
		}}},
	}}
	for _, name := range []federation.ClusterName{"eu-west", "us-east", "us-west"} {
		f.in.Members[name] = federation.Member{Name: name, Region: federation.Region(name)}
	}
	for n := range ports {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("s", n)}, Port: n}
		f.table.Routes[port] = table.Route{Port: port, AppProtocol: "http", Tiers: []table.Tier{
			{Targets: []table.Target{{Cluster: "us-east"}}}, {Targets: []table.Target{{Cluster: "us-west"}}},
		}}
	}
	f.Injector = New(Deps{
		Now: func() time.Duration { return f.now }, Table: func() *table.Table { return &f.table },
		States: func() map[federation.ClusterName]table.PathState { return nil },
		Check: func(context.Context, federation.ClusterName, federation.OrderedCheck) (bool, error) {
			f.checks.Add(1)
			return true, nil
		},
		Probe: func(_ context.Context, port federation.ServicePort) Probed {
			f.probes.Add(1)
			switch r := f.book.runs[0]; {
			case !r.broken():
				return Probed{Cluster: "us-east", Attempts: 1}
			case port.Port == 170 && f.now-r.began < late:
				return Probed{Cluster: "us-west", Attempts: 2}
			}
			return Probed{Cluster: "us-west", Attempts: 1}
		},
	})
	return f
}

// play runs the drill to its end. order passes the agent's orders to the gateway.
func (f *fleet) play(ctx context.Context, order func([]federation.Order)) federation.DrillRun {
	agent := drillagent.New(drillagent.Deps{Order: order})
	var state drill.State
	for {
		readings, scopes := drill.Report(drill.Merge(f.Readings()), []federation.DrillScope{{Drill: "d", Run: "1", Ports: len(f.table.Routes)}}, f.in.Runs, f.in.Members)
		f.in.Presence["eu-west"] = federation.Presence{Drills: readings, DrillScopes: scopes}
		var d drill.Decision
		d, state = drill.Step(f.in, f.now, state)
		if f.in.Runs["d"] = d.Put[0]; !d.Put[0].Phase.Active() {
			return d.Put[0]
		}
		agent.Update(drillagent.Inputs{Self: "eu-west", Members: f.in.Members, Runs: f.in.Runs, MayAuthor: func(federation.ClusterName) bool { return true }}, f.now)
		for end := f.now + drill.Every; f.now < end; f.now += look {
			var probes sync.WaitGroup
			f.measure(ctx, f.now, &probes)
			probes.Wait()
		}
	}
}

func TestADrillMeasuresEveryPortAtABoundedRate(t *testing.T) {
	for _, c := range []struct {
		ports uint16
		late  time.Duration
		want  string
	}{
		{200, 1500 * time.Millisecond, drill.ReasonObjectivesMet}, {200, 6 * time.Second, drill.ReasonRecovery},
		{federation.MaxDrillPorts, 500 * time.Millisecond, drill.ReasonObjectivesMet},
	} {
		f := newFleet(c.ports, c.late)
		run := f.play(t.Context(), f.Order)
		got, interval := drill.Total(run).Recovery, federation.ProbeInterval(int(c.ports))
		if run.Reason != c.want || got < c.late || got > c.late+interval+look {
			t.Errorf("%+v: %s after %s: %s", c, run.Reason, got, run.Message)
		}
		if limit := int64(f.now/time.Second+1) * federation.DrillRate; f.probes.Load() > limit || f.checks.Load() > limit {
			t.Errorf("%+v: %d probes and %d checks in %s", c, f.probes.Load(), f.checks.Load(), f.now)
		}
		for _, r := range f.Readings() {
			if r.Checks[0].Pending || r.Connections == 0 {
				t.Fatalf("%+v: a port has the reading %+v", c, r)
			}
		}
		if f.Order(nil); len(f.Readings()) > federation.MaxDrillReadings {
			t.Errorf("%+v: after the run, an operator of release 0.10 would refuse the report", c)
		}
	}
}

func TestAGatewayThatIsNotAskedForAllPortsMeasuresFew(t *testing.T) {
	f := newFleet(200, 0)
	run := f.play(t.Context(), func(orders []federation.Order) {
		for i := range orders {
			orders[i].AllPorts = false
		}
		f.Order(orders)
	})
	if run.Reason != drill.ReasonNotMeasured || !strings.Contains(run.Message, "16 of 200") {
		t.Errorf("%s: %s", run.Reason, run.Message)
	}
}

func TestOneGoodProbeOfTwoIsNoRecovery(t *testing.T) {
	m, order := &meter{}, breaking("1")
	order.AtPods, order.Slow = true, time.Second
	m.add(sample{Probed{Cluster: "us-west", Attempts: 1}, 2 * time.Second, time.Millisecond})
	m.add(sample{Probed{Err: errors.New("nobody"), Attempts: 1}, 4 * time.Second, time.Millisecond})
	if got := m.reading(&run{Order: order, began: time.Second, lifted: 5 * time.Second}); got.Steady != 0 {
		t.Errorf("recovered after %s", got.Steady)
	}
}
