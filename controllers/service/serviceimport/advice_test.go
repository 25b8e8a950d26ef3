package serviceimport

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// advice are the events about advised moves so far.
func (r *rig) advice() (out []string) {
	for {
		select {
		case e := <-r.recorder.Events:
			if strings.Contains(e, "MoveAdvised") {
				out = append(out, e)
			}
		default:
			return out
		}
	}
}

// advises has the engine say that so many thousandths would go to us-west.
func (r *rig) advises(advised bool, west uint16) {
	r.t.Helper()
	r.fake.view.Decisions = map[federation.ServicePort]routing.Decision{{Service: r.name, Port: 80}: {
		Advised: advised, Candidates: []routing.Candidate{{Cluster: "us-east", Share: 1000, Want: 1000 - west}, {Cluster: "us-west", Want: west}},
	}}
	r.reconcile()
}

func TestAnAdvisedMoveIsToldOnceUntilItsReasonGoes(t *testing.T) {
	r := newRig(t)
	says := func(advised bool) {
		t.Helper()
		r.advises(advised, 600)
		r.at = r.at.Add(adviceSettles)
		r.reconcile()
	}
	says(false)
	if got := r.advice(); len(got) > 0 {
		t.Errorf("told without a reason: %q", got)
	}
	says(true)
	says(true)
	if got := r.advice(); len(got) != 1 || !strings.Contains(got[0], "us-west 60.0 % in place of 0.0 %") {
		t.Errorf("want one event that says what would move, got %q", got)
	}
	says(false)
	says(true)
	if got := r.advice(); len(got) != 1 {
		t.Errorf("want one more event for a new reason, got %q", got)
	}
}

func TestAnAdvisedMoveIsToldAgainOnAnImportThatCameBack(t *testing.T) {
	r := newRig(t)
	exports := r.fake.view.Exports[r.name]
	for _, goes := range []func(){
		func() {},
		func() { // nobody exports it for a while
			r.fake.view.Exports[r.name] = nil
			r.reconcile()
			r.fake.view.Exports[r.name] = exports
		},
		func() { controllertest.Delete(t, kube, r.get()) }, // by hand
	} {
		goes()
		r.advises(true, 600)
		r.at = r.at.Add(adviceSettles)
		r.reconcile()
		if got := r.advice(); len(got) != 1 {
			t.Errorf("want one event on each import, got %q", got)
		}
	}
}

// Pods become unready one after another.
func TestAnAdvisedMoveIsToldByTheFigureThatStands(t *testing.T) {
	r := newRig(t)
	r.advises(true, 143)
	r.at = r.at.Add(time.Second)
	r.advises(true, 571)
	r.at = r.at.Add(adviceSettles - time.Millisecond)
	r.reconcile()
	if got := r.advice(); len(got) > 0 {
		t.Errorf("told before it has settled: %q", got)
	}
	result, err := r.Reconcile(t.Context(), request(r.name))
	if err != nil || result.RequeueAfter != time.Millisecond {
		t.Errorf("it looks again after %s, %v", result.RequeueAfter, err)
	}
	r.at = r.at.Add(result.RequeueAfter)
	r.reconcile()
	if got := r.advice(); len(got) != 1 || !strings.Contains(got[0], "us-west 57.1 %") {
		t.Errorf("want one event with the figure that stands, got %q", got)
	}
}

func TestAnAdvisedMoveThatNeverStandsStillIsToldToo(t *testing.T) {
	r := newRig(t)
	for second := range uint16(adviceWaits / time.Second) {
		r.advises(true, 500+second)
		r.at = r.at.Add(time.Second)
	}
	if got := r.advice(); len(got) > 0 {
		t.Errorf("told early: %q", got)
	}
	r.advises(true, 600)
	if got := r.advice(); len(got) != 1 || !strings.Contains(got[0], "us-west 60.0 %") {
		t.Errorf("want one event, got %q", got)
	}
}
