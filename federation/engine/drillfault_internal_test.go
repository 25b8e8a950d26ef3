package engine

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestTheOperatorTellsHowItsCutHasFaredUntilTheRunEnds(t *testing.T) {
	r, own := newRelay(), federation.DrillTarget{Cluster: "us-west", ControlPlane: federation.PartGossip}
	var failure error
	r.deps.SeverMeans = func(federation.ControlPlane, federation.FaultKind) (federation.FaultMeans, error) {
		return federation.MeansMinTTL, failure
	}
	r.see(time.Second, injected(1, own))
	r.see(2*time.Second, injected(2, own))
	want := []federation.FaultStatus{{Drill: "d", Run: "1", Means: federation.MeansMinTTL}}
	if d := cmp.Diff(want, r.faultStatuses()); d != "" || r.severed == 0 || len(r.faultObstacles()) > 0 {
		t.Fatalf("cut for %s, obstacles %v: %s", r.severed, r.faultObstacles(), d)
	}

	failure, want[0].Failure = errors.New("refused"), "refused"
	r.see(3*time.Second, injected(3, own))
	if len(r.faultObstacles()) == 0 {
		t.Error("no obstacle is told")
	}
	failure = nil
	r.see(4*time.Second, injected(4, own))
	if d := cmp.Diff(want, r.faultStatuses()); d != "" || r.severed != 0 {
		t.Errorf("after a failure it is cut for %s: %s", r.severed, d)
	}

	ended := injected(5, own)
	ended.Phase = federation.DrillAborted
	if r.see(5*time.Second, ended); len(r.faultStatuses()) > 0 {
		t.Errorf("after the run it tells %v", r.faultStatuses())
	}
}

func TestAStandbySaysThatItStandsBy(t *testing.T) {
	r := newRelay()
	r.epoch, r.settings.StoreCert = 0, []byte("a certificate")
	if got := r.storeStatus().Message; got != "standing by: only the leading replica reads the policy store" {
		t.Errorf("it says %q", got)
	}
}
