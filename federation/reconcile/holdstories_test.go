package reconcile

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

var adminPort = federation.ServicePort{Service: checkout, Port: 81}

// failingBack is the leader of us-east, which is the home of checkout. Nothing is known against the standby us-west.
type failingBack struct {
	*rig
	view *View
	told federation.MoveReport
}

func newFailingBack(after time.Duration) *failingBack {
	f := &failingBack{rig: ready()}
	f.in.Connections.StoreSynced, f.in.Connections.Store.Connected, f.in.Wall = true, true, time.Unix(1_700_000_000, 0)
	f.in.Local.Holds = &KeptHolds{Epoch: f.in.Epoch}
	f.setPolicy(after)
	f.setPods(1)
	f.run(20)
	return f
}

func (f *failingBack) edit(change func(*policystore.State)) {
	st := *f.in.Store.State
	st.Exports, st.Members = maps.Clone(st.Exports), maps.Clone(st.Members)
	change(&st)
	f.store(st)
}

func (f *failingBack) setPolicy(after time.Duration) {
	p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "p"}, Order: 1, Revision: uint64(f.now) + 1}
	p.Generation, p.Targets, p.HoldAfter = int64(f.now)+1, []federation.ServiceName{checkout}, after
	f.edit(func(st *policystore.State) { st.Policies = []*federation.Policy{p} })
}

func (f *failingBack) setPods(n int) {
	f.serve(PortEndpoints{Ready: []string{"10.0.1.1:8080"}[:n], Total: 1})
}

// export sets the exporters, by their place in stored.
func (f *failingBack) export(from, to int) {
	f.edit(func(st *policystore.State) { st.Exports[checkout] = stored().Exports[checkout][from:to] })
}

// run steps once a second, and says whether the home is held then.
func (f *failingBack) run(seconds int) (held bool) {
	for range seconds {
		f.now, f.in.Wall = f.now+time.Second, f.in.Wall.Add(time.Second)
		out := f.step()
		f.view, f.told = out.View, out.Presence.Moves
	}
	return slices.ContainsFunc(f.view.HoldStatus(), func(h explain.Hold) bool { return h.Cluster == "us-east" })
}

// succeed replaces the leader by a new process, which reads its record.
func (f *failingBack) succeed() {
	f.in.Epoch++
	f.State, f.in.LeaderSince, f.in.Local.Holds = NewState(f.cfg), f.now, &KeptHolds{Epoch: f.in.Epoch, Record: *f.view.HoldRecord}
}

func TestAHoldFollowsFromWhatAnotherClusterHasServed(t *testing.T) {
	const after = 10 * time.Second
	addPort := func(f *failingBack) {
		f.in.Local.Egress = map[federation.ServicePort]routing.EgressPort{port: {Port: 20000}, adminPort: {Port: 20001}}
		f.in.Local.TCP = map[federation.ServiceName]map[uint16]PortEndpoints{checkout: {80: f.in.Local.TCP[checkout][80], 81: {}}}
		f.edit(func(st *policystore.State) {
			st.Exports[checkout] = stored().Exports[checkout]
			for i := range st.Exports[checkout] {
				st.Exports[checkout][i].Ports = []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}, {Port: 81, Protocol: federation.TCP}}
			}
		})
	}
	for name, c := range map[string]struct {
		// first is the policy's time at the start. The story goes on in ends, after what may be a change of leader.
		first        time.Duration
		begins, ends func(*failingBack)
		held         bool
	}{
		"a deleted Service comes back": {after, func(f *failingBack) { f.export(1, 2); f.run(3) }, func(f *failingBack) {
			if f.run(600) || len(f.view.Unheld) > 0 {
				t.Errorf("an export that stays away is shown: %v %v", f.view.HoldStatus(), f.view.Unheld)
			}
			f.export(0, 2)
		}, true},
		"it comes back at once": {after, func(f *failingBack) { f.export(1, 2); f.run(3) }, func(f *failingBack) { f.run(3); f.export(0, 2) }, false},
		"it was drained": {after, func(f *failingBack) {
			f.edit(func(st *policystore.State) {
				st.Drains = []federation.Drain{{ID: federation.PolicyID{Origin: "us-east", Name: "d"}, Cluster: "us-east", Revision: 1}}
			})
			f.run(1)
			f.export(1, 2)
			f.run(3)
		}, func(f *failingBack) {
			f.edit(func(st *policystore.State) { st.Drains = nil })
			f.run(60)
			f.export(0, 2)
		}, false},
		"no other cluster has served": {after, func(f *failingBack) { f.export(0, 0); f.run(3) }, func(f *failingBack) { f.run(60); f.export(0, 2) }, false},
		"all are down, and the standby is back 3 s earlier": {after, func(f *failingBack) { f.export(0, 1); f.setPods(0); f.run(13) },
			func(f *failingBack) { f.export(0, 2); f.run(3); f.setPods(1) }, false},
		"or 12 s earlier": {after, func(f *failingBack) { f.export(0, 1); f.setPods(0); f.run(13) },
			func(f *failingBack) { f.export(0, 2); f.run(12); f.setPods(1) }, true},
		"a new port reaches the standby first": {after, func(f *failingBack) { addPort(f); f.run(60) }, func(f *failingBack) { f.run(60) }, false},
		"and then the old one fails":           {after, func(f *failingBack) { addPort(f); f.run(60) }, func(f *failingBack) { f.setPods(0); f.run(12) }, true},
		"the policy comes during the outage": {0, func(f *failingBack) { f.setPods(0); f.run(60); f.setPolicy(after); f.run(1) },
			func(f *failingBack) { f.setPods(1) }, true},
	} {
		for _, newLeader := range []bool{false, true} {
			f := newFailingBack(c.first)
			if c.begins(f); newLeader {
				f.succeed()
			}
			c.ends(f)
			held := f.run(1)
			if winner, _ := f.view.Decisions[port].Winner(); held != c.held || held && winner.Cluster != "us-west" {
				t.Errorf("%s, with a new leader %t: %v, %+v", name, newLeader, f.view.HoldStatus(), winner)
			}
		}
	}
}

func TestAFailureThatIsNotHeldYetIsListed(t *testing.T) {
	f := newFailingBack(10 * time.Second)
	f.setPods(0)
	want := []explain.Unheld{{Service: "shop/checkout", Cluster: "us-east", Fault: "no pod is ready", Reason: explain.UnheldPending}}
	if f.run(5) || !slices.Equal(f.view.Unheld, want) {
		t.Errorf("before the hold: %+v", f.view.Unheld)
	}
	if !f.run(7) || len(f.view.Unheld) > 0 {
		t.Errorf("with the hold: %+v", f.view.Unheld)
	}
}

func TestAMemberThatWasAwayRevivesNoHold(t *testing.T) {
	present, away := newFailingBack(5*time.Second), newFailingBack(5*time.Second)
	for _, f := range []*failingBack{present, away} {
		f.setPods(0)
		f.run(10)
		f.setPods(1)
	}
	present.setPolicy(0)
	present.run(3600)
	present.succeed()
	present.setPolicy(5 * time.Second)
	present.run(1)
	hears := func(f, of *failingBack) bool {
		f.edit(func(st *policystore.State) {
			st.Presence = map[federation.ClusterName]federation.Presence{"us-east": {}, "us-west": {Moves: of.told}}
		})
		return f.run(1)
	}
	if len(away.told.Holds) != 1 || hears(present, away) || hears(away, present) {
		t.Fatalf("held: %v and %v", present.view.Holds, away.view.Holds)
	}
	if away.setPods(0); !away.run(10) || !hears(present, away) {
		t.Errorf("a new failure is not held: %v and %v", present.view.Holds, away.view.Holds)
	}
	if present.run(int(endedKept/time.Second) + 1); len(present.told.Ended) > 0 {
		t.Errorf("all members are present, and it still tells %v", present.told.Ended)
	}
}

func TestTheLimitKeepsNoMemberFromItsOwnHoldsAndNamesTheOthers(t *testing.T) {
	f, told := newFailingBack(5*time.Second), federation.HoldGroup{Hold: federation.Hold{Cluster: "us-west", Policy: "shop/p"}}
	f.edit(func(st *policystore.State) {
		p := *st.Policies[0]
		p.Generation, p.Revision, p.Targets, p.Scope = p.Generation+1, p.Revision+1, nil, federation.ScopeNamespace
		for i := range federation.MaxHolds + 1 {
			service := federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("s", i)}
			st.Exports[service], told.Services = []federation.Export{{Cluster: "us-west", Service: service}}, append(told.Services, service.String())
		}
		st.Policies, st.Presence = []*federation.Policy{&p}, map[federation.ClusterName]federation.Presence{"us-west": {Moves: federation.MoveReport{Holds: []federation.HoldGroup{told}}}}
	})
	if f.setPods(0); !f.run(7) || len(f.view.Unheld) != 1 || f.view.Unheld[0].Reason != explain.UnheldOverLimit {
		t.Errorf("%d services are held, and these are not: %+v", len(f.view.Holds), f.view.Unheld)
	}
}
