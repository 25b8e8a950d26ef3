package destination_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

var web = federation.ServicePort{Port: 80}

// decide moves web from home to standby.
func decide(kind federation.MoveKind, home, standby federation.MoveReport, drilled ...federation.Finding) federation.MoveDecision {
	e := destination.Gather(map[federation.ClusterName]federation.Member{"standby": {}, "home": {}},
		map[federation.ClusterName]federation.Presence{"standby": {Moves: standby}, "home": {Moves: home}}, map[string]federation.DrillRun{"d": {Findings: drilled}})
	shift := destination.Shift{Port: web, From: []federation.ClusterName{"home"}, To: []federation.ClusterName{"standby"}}
	return destination.Decide(destination.Move{Kind: kind, Ports: []destination.Assessment{e.Assess(kind, shift)}})
}

// looked is the report of a look in which those checks have failed.
func looked(failed ...string) (out federation.MoveReport) {
	results := []federation.StandbyCheck{{Check: "any", Sent: 8}}
	for i, name := range failed {
		results = append(results[:i], federation.StandbyCheck{Check: name, Sent: 8, Failed: 8})
	}
	for _, result := range results {
		f := result.AsFinding()
		f.Service, f.At = web, time.Unix(60, 0)
		out.Checks = append(out.Checks, f)
	}
	return out
}

func TestAFailureAtHomeExcusesOnlyTheSameCheck(t *testing.T) {
	some := rapid.SliceOfDistinct(rapid.SampledFrom([]string{"GET /a", "GET /b", "GET /c", federation.HealthCheckName}), rapid.ID)
	rapid.Check(t, func(t *rapid.T) {
		home, standby := some.Draw(t, "home"), some.Draw(t, "standby")
		want := federation.MoveProceed
		if slices.ContainsFunc(standby, func(check string) bool { return !slices.Contains(home, check) }) {
			want = federation.MoveRefuse
		} else if len(standby) > 0 {
			want = federation.MoveWarn
		}
		for _, kind := range []federation.MoveKind{federation.MoveDrain, federation.MoveWave, federation.MoveRelease} {
			if got := decide(kind, looked(home...), looked(standby...)); got.Action != want {
				t.Fatalf("%s: %+v, want %s", kind, got, want)
			}
		}
		if got := decide(federation.MoveFailover, looked(home...), looked(standby...)); got.Action == federation.MoveRefuse || len(got.Failed) > 0 != (want == federation.MoveRefuse) {
			t.Fatalf("a failover: %+v", got)
		}
	})
}

func TestAMoveToAClusterThatCannotSeeWarns(t *testing.T) {
	for _, blind := range []bool{false, true} {
		members := map[federation.ClusterName]federation.Member{"standby": {APIServerLost: true, LeaseLost: !blind}}
		port := destination.Gather(members, nil, nil).Assess(federation.MoveDrain, destination.Shift{To: []federation.ClusterName{"standby"}})
		d := destination.Decide(destination.Move{Kind: federation.MoveDrain, Ports: []destination.Assessment{port}})
		if d.Action != federation.MoveWarn || strings.Contains(d.Why, "cannot read its API server") != blind {
			t.Errorf("blind %t: %+v", blind, d)
		}
	}
}

func TestEachKindOfMoveWeighsItsOwnEvidence(t *testing.T) {
	dial := func(failure string) federation.MoveReport {
		return federation.MoveReport{Checks: []federation.Finding{{Service: web, At: time.Unix(60, 0), Evidence: federation.EvidenceConnections, Failure: failure}}}
	}
	readOnly := federation.Finding{Service: web, Cluster: "standby", Evidence: federation.EvidenceCalls, Failure: "500"}
	calls := func(r federation.MoveReport) federation.MoveReport {
		known := destination.Gather(map[federation.ClusterName]federation.Member{"standby": {}},
			map[federation.ClusterName]federation.Presence{"standby": {Moves: dial("refused")}}, map[string]federation.DrillRun{"d": {Findings: []federation.Finding{readOnly}}}).Failures(web, "standby")
		r.Calls = []federation.Finding{{Service: web, Cluster: "standby", At: time.Unix(120, 0), Evidence: federation.EvidenceCalls, After: known}}
		return r
	}
	for name, c := range map[string]struct {
		got  federation.MoveDecision
		want federation.MoveAction
	}{
		"a deaf standby is not promoted":         {decide(federation.MovePromotion, dial(""), dial("refused")), federation.MoveRefuse},
		"unless the primary is deaf too":         {decide(federation.MovePromotion, dial("refused"), dial("refused")), federation.MoveProceed},
		"or has not answered":                    {decide(federation.MovePromotion, federation.MoveReport{}, dial("refused")), federation.MoveProceed},
		"a standby may fail calls":               {decide(federation.MovePromotion, dial(""), dial(""), readOnly), federation.MoveProceed},
		"but not for a drain":                    {decide(federation.MoveDrain, dial(""), dial(""), readOnly), federation.MoveRefuse},
		"good calls clear failed calls":          {decide(federation.MoveDrain, calls(dial("")), dial(""), readOnly), federation.MoveProceed},
		"and a failed dial":                      {decide(federation.MoveDrain, calls(dial("")), dial("refused")), federation.MoveProceed},
		"but no check, which may read the body":  {decide(federation.MoveDrain, calls(looked()), looked("GET /a")), federation.MoveRefuse},
		"a planned move waits for its look":      {destination.Decide(destination.Move{Kind: federation.MoveWave, Looking: true}), federation.MoveWait},
		"a failover does not":                    {destination.Decide(destination.Move{Kind: federation.MoveFailover, Looking: true}), federation.MoveProceed},
		"a drain strands no service":             {destination.Decide(destination.Move{Kind: federation.MoveDrain, Stranded: "x"}), federation.MoveRefuse},
		"a policy may, as by a residency's rule": {destination.Decide(destination.Move{Kind: federation.MoveWave, Stranded: "x"}), federation.MoveProceed},
	} {
		if c.got.Action != c.want {
			t.Errorf("%s: %+v", name, c.got)
		}
	}
}
