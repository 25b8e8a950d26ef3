package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestOnlyALastingFailureOfAServingClusterIsHeld(t *testing.T) {
	well := routing.Candidate{Cluster: "us-west", In: true, Reason: routing.ReasonHealthy, Share: 1000, Want: 1000}
	idle, noPods := routing.Candidate{Cluster: "us-west", In: true, Reason: routing.ReasonHealthy}, routing.Candidate{Cluster: "us-west", Reason: routing.ReasonNoReadyEndpoints}
	drained := noPods
	drained.Drain.Name = "maintenance"
	dead := func(agree int) routing.Candidate {
		return routing.Candidate{Cluster: "us-west", In: true, Reason: routing.ReasonPathDead, Verdict: federation.Verdict{Kind: federation.LinkDown, Agree: agree, Of: 2}}
	}
	left := routing.Candidate{Cluster: "us-west", In: true, Reason: routing.ReasonDegraded, Left: true, Degraded: federation.Degradation{Symptom: federation.SymptomFailed}}
	for name, c := range map[string]struct {
		before, then routing.Candidate
		// ends is when calls and paths work again, while the candidate stays as it is.
		ends          time.Duration
		drilled, held bool
	}{
		"no pod":             {well, noPods, time.Hour, false, true},
		"a lost region":      {well, dead(2), time.Hour, false, true},
		"failing calls":      {well, left, 15 * time.Second, false, true},
		"a first deployment": {noPods, noPods, time.Hour, false, false},
		"an idle standby":    {idle, noPods, time.Hour, false, false},
		"maintenance":        {well, drained, time.Hour, false, false},
		"one cut link":       {well, dead(1), time.Hour, false, false},
		"a blip of the link": {well, dead(2), 5 * time.Second, false, false},
		"a blip of calls":    {well, left, 5 * time.Second, false, false},
		"a drill":            {well, dead(2), time.Hour, true, false},
	} {
		r, timer, held := ready(), failureTimer{}, false
		r.in.Drills.Involved = c.drilled
		r.in.Store.State.DrillRuns = map[string]federation.DrillRun{"d": {Phase: federation.DrillInjected, DrillSpec: federation.DrillSpec{Target: federation.DrillTarget{Region: "us-west"}}}}
		for now := c.before; r.now < time.Minute; now, r.now = c.then, r.now+time.Second {
			paths := map[federation.ClusterName][]table.PathReport{}
			if r.now > c.ends {
				paths["us-west"] = []table.PathReport{{State: table.PathUp}}
			}
			r.report(table.GatewayReport{Degraded: []table.DegradedTarget{{Port: port, Cluster: "us-west", FailedAgo: max(r.now-c.ends, 1)}}})
			d := routing.Decision{Port: port, HoldAfter: 10 * time.Second, Candidates: []routing.Candidate{now, {Cluster: "us-east", In: true}}}
			f, fails := timer.update(r.round(), &degradations{decisions: map[federation.ServicePort]routing.Decision{port: d}}, paths, true)[exporterOf{checkout, "us-west"}]
			if held = held || fails && f.waits == ""; held && r.now < d.HoldAfter {
				t.Errorf("%s: held after %s", name, r.now)
			}
		}
		if held != c.held {
			t.Errorf("%s: held is %t", name, held)
		}
	}
}

func TestAMembersHoldCountsOnlyUnderManualFailback(t *testing.T) {
	for _, after := range []time.Duration{0, time.Minute} {
		r, st := ready(), stored()
		p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "p"}, Order: 1, Release: 2}
		p.Generation, p.Targets, p.HoldAfter = 1, []federation.ServiceName{checkout}, after
		st.Policies, st.Members["us-west"] = []*federation.Policy{p}, federation.Member{Name: "us-west"}
		var told federation.Presence
		for _, h := range []federation.Hold{{Cluster: "us-east", Release: 2}, {Cluster: "us-west", Release: 1}, {Cluster: "nobody", Release: 2}} {
			h.Policy = "shop/p"
			told.Moves.Holds = append(told.Moves.Holds, federation.HoldGroup{Hold: h, Services: []string{"shop/checkout", "shop/other", "?"}})
		}
		st.Presence = map[federation.ClusterName]federation.Presence{"us-west": told}
		r.store(st)
		if v := r.step().View; len(v.HoldStatus()) != int(min(after, 1)) || v.Holds.Has(checkout, "us-east") != (after > 0) {
			t.Errorf("with holdAfter %s: %v", after, v.Holds)
		}
	}
}

func TestAHoldTakesTheNumberOfTheServicesNewPolicy(t *testing.T) {
	for _, old := range []uint32{0, 2, 7} {
		r, st := ready(), stored()
		p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "p"}, Order: 1, Release: 2}
		p.Generation, p.Targets, p.HoldAfter = 1, []federation.ServiceName{checkout}, time.Minute
		st.Policies, st.Members["us-west"] = []*federation.Policy{p}, federation.Member{Name: "us-west"}
		told := []federation.HoldGroup{{Hold: federation.Hold{Cluster: "us-east", Policy: "shop/former", Release: old}, Services: []string{"shop/checkout"}}}
		st.Presence = map[federation.ClusterName]federation.Presence{"us-west": {Moves: federation.MoveReport{Holds: told}}}
		r.store(st)
		if got := r.step().View.HoldStatus(); len(got) != 1 || got[0].Release != p.Release {
			t.Errorf("held at %d: %+v", old, got)
		}
	}
}

func TestALastResortTakesNothingOver(t *testing.T) {
	for _, other := range []routing.Candidate{{Held: true}, {Left: true}, {Drain: federation.PolicyID{Name: "maintenance"}}} {
		other.Cluster, other.In = "us-east", true
		if takenOver(&routing.Decision{Candidates: []routing.Candidate{other}}, "us-west") {
			t.Errorf("us-west would be held in favour of %+v", other)
		}
	}
}
