package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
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
