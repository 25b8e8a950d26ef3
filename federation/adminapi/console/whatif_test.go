package console

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func (r *rig) failCheck(cluster federation.ClusterName) {
	record := r.in.Health[cluster][checkout]
	record.Failing = federation.Measure{Known: true, PerMille: whole}
	r.in.Health[cluster][checkout] = record
}

// standbyAnswers401 is what a drill, or the test before a drain, leaves behind.
func standbyAnswers401(r *rig) {
	finding := federation.Finding{Service: checkout, Cluster: "west", At: time.Now(), Evidence: federation.EvidenceChecks, Failure: "status 401"}
	r.change(func(v *reconcile.View) {
		v.Exports, v.DrillRuns = r.in.Exports, map[string]federation.DrillRun{"weekly": {Phase: federation.DrillFailed, Findings: []federation.Finding{finding}}}
	})
}

func makeActive(r *rig) {
	p := &federation.Policy{ID: federation.PolicyID{Origin: "eu", Namespace: "shop", Name: "db"}}
	p.Targets, p.Active = []federation.ServiceName{checkout.Service}, federation.Active{Cluster: "east-1", Lease: time.Minute, Promotion: 1}
	r.in.Policies = []*federation.Policy{p}
}

func TestWhatIfTellsTheStateOfTheStandby(t *testing.T) {
	for name, c := range map[string]struct {
		prepare                func(*rig)
		tone                   tone
		headline, standby, why string
		takesOver              bool
	}{
		"healthy":         {func(*rig) {}, toneInfo, "1 service fails over and none is left unserved", "west", "move to west", true},
		"answers 401":     {standbyAnswers401, toneBad, "1 service moves to a standby that is known to fail", "west (fails)", "status 401", true},
		"fails its check": {func(r *rig) { r.failCheck("west") }, toneBad, "1 service is unserved", "None", "the health check fails in west", false},
		"fails its check, as the home does": {func(r *rig) { r.failCheck("east-1"); r.failCheck("east-2"); r.failCheck("west") }, toneBad,
			"1 service moves to a cluster that fails its health check", "west (fails its health check)", "every pod fails the health check", true},
		"drained": {func(r *rig) {
			r.in.Drains = []federation.Drain{{ID: federation.PolicyID{Origin: "eu", Name: "west"}, Region: "west"}}
		}, toneWarn, "1 service moves to a drained cluster", "west (drained)", "in spite of a drain", true},
		"can be promoted":    {makeActive, toneBad, "1 service is down until its standby is promoted", "west (after a promotion)", "until west is promoted", false},
		"cannot be promoted": {func(r *rig) { makeActive(r); r.failCheck("west") }, toneBad, "1 service is unserved", "None", "the health check fails in west", false},
	} {
		r := newRig()
		c.prepare(r)
		r.round()
		got := ask[whatIf](t, r, http.MethodPost, "/api/whatif/east")
		if got.Headline != "If east is lost, "+c.headline+"." || got.Tone != c.tone || got.Ports[0].Standby != c.standby || !strings.Contains(got.Ports[0].Why, c.why) {
			t.Errorf("%s: %+v", name, got)
		}
		if slices.Equal(got.Takeovers, []explain.Takeover{{Region: "west", Share: 1}}) != c.takesOver || !c.takesOver && len(got.Takeovers) > 0 {
			t.Errorf("%s: the takeovers are %+v", name, got.Takeovers)
		}
	}
}

func TestAFailedStandbyIsNotStandingBy(t *testing.T) {
	r := newRig()
	standby := func() label { return get[[]port](t, r, "/api/services/shop/checkout")[0].Labels["west"] }
	if got := standby(); got != (label{toneNone, "Standing by"}) {
		t.Errorf("at first: %+v", got)
	}
	if standbyAnswers401(r); standby() != (label{toneWarn, "Known to fail"}) {
		t.Errorf("after the drill: %+v", standby())
	}
}

func TestAStateWithoutWordsKeepsItsName(t *testing.T) {
	const name = "QuotaExceeded"
	for _, got := range []label{
		outcomeLabel(name), drillLabel(name), (&cluster{Verdict: name}).label(), candidateLabel(&explain.Candidate{Reason: name}, toneGood, false),
		{toneWarn, (&port{State: routeOK, Cause: name}).stateText()},
	} {
		if got.Text != name || got.Tone == toneGood {
			t.Errorf("%+v", got)
		}
	}
}
