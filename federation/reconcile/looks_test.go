package reconcile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

func TestALookSendsOnlyWhatTheExportAllows(t *testing.T) {
	written := []federation.DrillCheck{{Service: checkout, Method: federation.MethodGet, Path: "/ready"}, {Service: checkout, Method: federation.MethodGet, Path: "/drop"}}
	for _, c := range []struct {
		want   string
		change func(*federation.Export)
	}{
		{"[its health check GET /ready]", func(*federation.Export) {}},
		{"[its health check]", func(e *federation.Export) { e.Audience = &federation.Audience{} }},
		{"[its health check]", func(e *federation.Export) { e.Fence.State = federation.FenceClosed }},
		{"[an empty request]", func(e *federation.Export) { e.Fence.State, e.Properties.CheckPort = federation.FenceClosed, 0 }},
	} {
		e := stored().Exports[checkout][0]
		e.Properties = &federation.ServiceProperties{CheckPort: 80, Check: federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/"}, DrillPaths: []string{"/ready"}}
		c.change(&e)
		if got := fmt.Sprint(checksOf(&e, port, written)); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestOneFailedCallUndoesOnlyARolloutThatAllowsNone(t *testing.T) {
	for _, c := range []struct {
		failed uint32
		gate   uint16
		undone bool
	}{{1, 50, false}, {1, 0, true}, {2, 50, true}} {
		r, st, state, undone := ready(), stored(), rollout.State{}, false
		p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "p"}, Order: 1}
		p.Generation, p.Targets = 1, []federation.ServiceName{checkout}
		p.Rollout = &federation.RolloutPlan{Bake: time.Hour, MaxErrors: federation.Measure{Known: true, PerMille: c.gate}}
		st.Policies, st.Rollouts = []*federation.Policy{p}, map[federation.PolicyID]federation.Rollout{p.ID: {Policy: p.ID, Order: 1, To: 1, Phase: federation.RolloutProgressing}}
		for ; r.now < time.Minute; r.now += time.Second {
			r.store(st)
			r.follows("gw-1", map[federation.ServicePort]table.PortCalls{port: {Outcomes: 10, Failed: c.failed}})
			st.Presence = map[federation.ClusterName]federation.Presence{"us-east": r.step().Presence}
			var d rollout.Decision
			d, state = rollout.Step(r.RolloutInputs(r.in, r.now), r.now, state)
			undone = undone || len(d.Put) > 0 && d.Put[0].Phase == federation.RolloutRolledBack
		}
		if undone != c.undone {
			t.Errorf("%+v: undone is %t", c, undone)
		}
	}
}

func TestALookIsNotAnsweredWhileTheLeaseIsInDoubt(t *testing.T) {
	r := ready()
	r.in.Looks, r.in.LeaseOverdue = []federation.Look{{ID: "promotion", Clusters: []federation.ClusterName{"us-east"}, Ports: []federation.ServicePort{port}}}, true
	for ; r.now < 2*federation.LookTimeout; r.now += time.Second {
		if out := r.step(); len(out.Presence.Moves.Looked) > 0 || len(out.Looks) == 0 {
			t.Fatalf("at %s: answered %v, orders %v", r.now, out.Presence.Moves.Looked, out.Looks)
		}
	}
	st := stored()
	own := st.Members["us-east"]
	own.APIServerLost, own.LeaseLost = true, true
	st.Members["us-east"] = own
	r.store(st)
	if looked := r.step().Presence.Moves.Looked; len(looked) != 1 {
		t.Errorf("the store tells of the loss, and the answers are %v", looked)
	}
}

func TestAPromotionIntoAClusterWithoutWritesSaysWhatItWaitsFor(t *testing.T) {
	v := View{Members: []MemberView{{Member: federation.Member{Name: "us-west", APIServerLost: true, LeaseLost: true}}}, Exports: stored().Exports}
	if got := v.Fencing().FencePending(checkout, "us-west"); !strings.Contains(got, "the operator of us-west cannot write to its API server") {
		t.Error(got)
	}
	v.Exports = map[federation.ServiceName][]federation.Export{checkout: {
		{Cluster: "us-east", Fence: federation.Fence{State: federation.FenceClaimed, Term: 2, Lease: time.Minute}},
		{Cluster: "us-west", Fence: federation.Fence{State: federation.FenceHeld, Term: 1, LastHeld: 1, Lease: time.Minute}},
	}}
	if got := v.Fencing().FencePending(checkout, "us-east"); !strings.Contains(got, "us-west cannot write to its API server, and so cannot state that it has closed") {
		t.Errorf("out of it: %s", got)
	}
}
