package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func TestFollowingBeginsNoHold(t *testing.T) {
	f, db := newFailingBack(5*time.Second), federation.ServiceName{Namespace: "shop", Name: "db"}
	runDatabaseIn := func(export int) {
		f.edit(func(st *policystore.State) {
			x, p := st.Exports[checkout][export], *st.Policies[0]
			x.Service, p.Near, p.Generation, p.Revision = db, []federation.ServiceName{db}, p.Generation+1, p.Revision+1
			st.Exports[db], st.Policies = []federation.Export{x}, []*federation.Policy{&p}
		})
	}
	for _, c := range []struct {
		export int
		goes   federation.ClusterName
	}{{1, "us-west"}, {0, "us-east"}} {
		runDatabaseIn(c.export)
		f.run(60)
		if !f.view.Follows(checkout) || f.view.Follows(db) {
			t.Error("the view does not tell that checkout alone follows")
		}
		if winner, _ := f.view.Decisions[port].Winner(); winner.Cluster != c.goes || len(f.view.HoldStatus())+len(f.view.Unheld) > 0 {
			t.Errorf("calls go to %s, want %s; holds: %v %v", winner.Cluster, c.goes, f.view.HoldStatus(), f.view.Unheld)
		}
	}
}

func TestADrainTellsOfFollowersThatFareWorse(t *testing.T) {
	db := federation.ServiceName{Namespace: "shop", Name: "db"}
	follower := &HeldPolicy{}
	follower.Targets, follower.Near = []federation.ServiceName{checkout}, []federation.ServiceName{db}
	failure := federation.Finding{Service: port, Cluster: "us-west", At: time.Now(), Evidence: federation.EvidenceCalls, Failure: "all calls fail"}
	for _, c := range []struct {
		drained       federation.ServiceName
		behind, worse bool
	}{{db, true, true}, {db, false, false}, {federation.ServiceName{Namespace: "shop", Name: "other"}, true, false}} {
		v := &View{
			Policies: []*HeldPolicy{follower}, Exports: map[federation.ServiceName][]federation.Export{},
			Decisions: map[federation.ServicePort]routing.Decision{port: {Candidates: []routing.Candidate{{Cluster: "us-west"}, {Cluster: "us-east", Behind: c.behind}}}},
			Presence:  map[federation.ClusterName]federation.Presence{"us-east": {Moves: federation.MoveReport{Calls: []federation.Finding{failure}}}},
		}
		for _, cluster := range []federation.ClusterName{"us-east", "us-west"} {
			v.Members = append(v.Members, MemberView{Member: federation.Member{Name: cluster}})
			for _, service := range slices.Compact([]federation.ServiceName{checkout, db, c.drained}) {
				v.Exports[service] = append(v.Exports[service], federation.Export{Service: service, Cluster: cluster})
			}
		}
		if got := v.DrainProgress(HeldDrain{Drain: federation.Drain{Cluster: "us-east", Service: c.drained}}).Worse; len(got) > 0 != c.worse {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// withDatabase keeps checkout near a database that runs in both clusters.
func withDatabase(r *rig, holdAfter time.Duration) (setPods func(ofCheckout, ofDatabase int)) {
	db, st := federation.ServiceName{Namespace: "shop", Name: "db"}, stored()
	for _, x := range st.Exports[checkout] {
		x.Service = db
		st.Exports[db] = append(st.Exports[db], x)
	}
	p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "p"}, Order: 1, Revision: 1 << 40}
	p.Generation, p.Targets, p.HoldAfter, p.Near = 2, []federation.ServiceName{checkout}, holdAfter, []federation.ServiceName{db}
	st.Policies = []*federation.Policy{p}
	r.store(st)
	r.in.Local.Egress = map[federation.ServicePort]routing.EgressPort{port: {Port: 20000}, {Service: db, Port: 80}: {Port: 20001}}
	return func(ofCheckout, ofDatabase int) {
		pods := func(n int) map[uint16]PortEndpoints {
			return map[uint16]PortEndpoints{80: {Ready: []string{"10.0.1.1:8080"}[:n], Total: 1}}
		}
		r.in.Local.TCP = map[federation.ServiceName]map[uint16]PortEndpoints{checkout: pods(ofCheckout), db: pods(ofDatabase)}
	}
}

func TestAFollowerThatFailsAfterItsDependencyIsHeld(t *testing.T) {
	for _, later := range []int{0, 2, 30} {
		f := newFailingBack(5 * time.Second)
		setPods := withDatabase(f.rig, 5*time.Second)
		setPods(1, 1)
		f.run(30)
		setPods(1, 0)
		f.run(later)
		setPods(0, 0)
		f.run(20)
		setPods(1, 1)
		held := f.run(120)
		if winner, _ := f.view.Decisions[port].Winner(); !held || winner.Cluster != "us-west" {
			t.Errorf("lost %d s after its database: held is %t, and calls go to %s", later, held, winner.Cluster)
		}
	}
}

func TestEndpointsThatANewLeaderLearnsLateMoveNoFollower(t *testing.T) {
	r := ready()
	r.now, r.in.LeaderSince = time.Hour, time.Hour
	setPods := withDatabase(r, 0)
	r.in.Local.TCP = nil
	if r.step().Table != nil {
		t.Fatal("a table has gone out before the endpoints were known")
	}
	setPods(1, 1)
	for range 300 {
		r.now += 100 * time.Millisecond
		if winner, _ := r.step().View.Decisions[port].Winner(); winner.Cluster != "us-east" || winner.Share != 1000 {
			t.Fatalf("%s after the start, %s has %d of the calls", r.now-time.Hour, winner.Cluster, winner.Share)
		}
	}
}

// checkout has a policy of its own. It inherits from the namespace's, and follows the database.
func TestGatesWatchTheServicesThatInheritOrFollow(t *testing.T) {
	db := federation.ServiceName{Namespace: "shop", Name: "db"}
	for name, version := range map[string]federation.PolicyVersion{
		"it inherits": {Generation: 2, Scope: federation.ScopeNamespace, Regions: []federation.Region{"us-west"}},
		"it follows":  {Generation: 2, Targets: []federation.ServiceName{db}, Regions: []federation.Region{"us-west"}},
	} {
		r := ready()
		withDatabase(r, 0)(1, 1)
		st, change := *r.in.Store.State, rolling(federation.RolloutProgressing)
		change.Policies[0].PolicyVersion, change.Policies[0].Order = version, 2
		st.Policies[0].ID.Name = "team"
		st.Policies, st.Rollouts = append(st.Policies, change.Policies[0]), change.Rollouts
		r.store(st)
		r.follows("gw-1", map[federation.ServicePort]table.PortCalls{port: {Outcomes: 100, Failed: 50}})
		out := r.step()
		if winner, _ := out.View.Decisions[port].Winner(); winner.Cluster != "us-west" {
			t.Errorf("%s: the wave sends checkout to %s", name, winner.Cluster)
		}
		measured := slices.ContainsFunc(out.Presence.Calls, func(c federation.ServiceCalls) bool { return c.Service == checkout && c.Errors.PerMille == 500 })
		if gated := r.RolloutInputs(r.in, r.now).Reached[rolled]; !measured || !slices.Contains(gated, checkout) {
			t.Errorf("%s: the cluster reports %+v, and the gates read %v", name, out.Presence.Calls, gated)
		}
	}
}
