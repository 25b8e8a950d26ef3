package degraded_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// writing has a minute of writes, which both clusters would serve well.
func writing(seed uint64, policy federation.DegradedPolicy) *world {
	w := newWorld(seed, 20, policy, well, well)
	w.client = func(*world) request { return request{degraded.Kind{Write: true}, 3 * time.Second} }
	w.run(time.Minute)
	return w
}

func TestAMendedStandbyIsFoundWithinSeconds(t *testing.T) {
	for seed := range uint64(60) {
		w, outage := writing(seed, byDefault), []server{fails, hangs}[seed%2]
		if w.servers[0] = outage; seed%3 == 0 { // the standby fails after it has taken over
			w.run(15 * time.Second)
		}
		w.servers[1] = outage
		w.run(10*time.Second + time.Duration(seed)*2*time.Second)
		w.servers[1] = well
		within := 15 * time.Second
		if seed%6 == 3 { // one that hangs under the load may be too small, and gets its calls by the search for a split
			within = 45 * time.Second
		}
		if took := w.until(5*time.Minute, func(r result) bool { return r.badPercent() <= 10 }); took > within {
			t.Errorf("seed %d: calls have moved %s after the repair", seed, took)
		}
	}
}

func TestAReturnFollowsTheDwellAndTheRampUnlessTheStandbyFails(t *testing.T) {
	policy := byDefault
	policy.Dwell, policy.Ramp = 3*time.Minute, 4*time.Minute
	for _, outage := range []server{fails, always(0, degraded.Refused)} {
		cured := func() *world {
			w := writing(1, policy)
			w.servers[0] = outage
			w.run(10 * time.Second)
			w.servers[0] = well
			return w
		}
		w := cured()
		dwell, ramp, _, after := w.run(3*time.Minute), w.run(4*time.Minute), w.run(time.Minute), w.run(time.Minute)
		if dwell.movedPercent() < 80 || ramp.movedPercent() < 30 || ramp.movedPercent() > 60 || after.movedPercent() > 0 {
			t.Errorf("away: %.0f %% in the dwell, %.0f %% in the ramp, and %.0f %% after it", dwell.movedPercent(), ramp.movedPercent(), after.movedPercent())
		}
		for _, wait := range []time.Duration{time.Minute, 4 * time.Minute} {
			w := cured()
			w.run(wait)
			w.servers[1] = fails
			w.run(15 * time.Second)
			if got := w.run(30 * time.Second).badPercent(); got > 5 {
				t.Errorf("%s after the cure, %.0f %% of the calls stay at a failing standby", wait, got)
			}
		}
	}
}

// Routing has sent the calls to the standby, as it does for lost pods, a health check or a drain.
func TestOnlyAReturnIsStoppedByAMinorityOfFailedWrites(t *testing.T) {
	for _, returns := range []bool{false, true} {
		w := writing(1, byDefault)
		w.targets[0], w.targets[1] = w.targets[1], w.targets[0]
		if w.servers[0] = sometimes(0.3, fails); returns {
			w.targets[0].Returning(w.now)
		}
		w.run(10 * time.Second)
		if r := w.run(80 * time.Second); returns && r.badPercent() > 8 || !returns && r.movedPercent() > 0 {
			t.Errorf("returning: %t; %.0f %% are bad, and %.0f %% have moved", returns, r.badPercent(), r.movedPercent())
		}
	}
}

func TestAReportOfFailuresDoesNotEndByAge(t *testing.T) {
	w := writing(1, byDefault)
	w.servers[0] = sometimes(0.2, fails)
	w.run(40 * time.Minute)
	if d, found := w.targets[0].Evidence(w.now); !found || d.Symptom != federation.SymptomFailed {
		t.Errorf("the evidence is %+v", d)
	}
}

func TestAnOutageCostsFewHandshakesAndAnUnansweredRecallGoesOnSingly(t *testing.T) {
	home := degraded.NewGroup(degraded.DefaultConfig()).Add("home")
	probes, recalled := 0, 0
	for now := time.Second; now < time.Hour; now += time.Second {
		if _, probe := home.ReviewRecall(now); probe {
			home.NoteProbe(now, true, false)
			probes++
		}
		for home.TakeRecall(now) {
			recalled++
		}
	}
	if probes > 10 || recalled == 0 || recalled > 3600/5 {
		t.Errorf("%d probes and %d recalls in an hour", probes, recalled)
	}
}
