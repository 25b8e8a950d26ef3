package destination_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

func TestAFailureStandsUntilItsKindPassesOrItsPodsAreGone(t *testing.T) {
	port, pods := federation.ServicePort{Port: 80}, []string{"10.0.0.1:80", "10.0.0.2:80"}
	at := func(minute int64, kind federation.DrillEvidence, failure string) []federation.Finding {
		return []federation.Finding{{Service: port, Cluster: "standby", At: time.Unix(60*minute, 0), Evidence: kind, Failure: failure, Pods: destination.Sample(pods)}}
	}
	const calls, checks, dials = federation.EvidenceCalls, federation.EvidenceChecks, federation.EvidenceConnections
	const proved, failed, unknown = federation.DestinationProved, federation.DestinationFailed, federation.DestinationUnknown
	readOnly, dependent := at(1, calls, "500"), at(1, checks, "500")
	readOnly[0].Writes, dependent[0].UnderFault = true, true
	for name, c := range map[string]struct {
		drill, laterDrill, look, home []federation.Finding
		pods                          []string
		want                          federation.DestinationState
	}{
		"nothing":                       {want: unknown},
		"a dial":                        {look: at(2, dials, ""), want: unknown},
		"a failed dial":                 {drill: at(1, calls, ""), look: at(2, dials, "refused"), home: at(2, dials, ""), want: failed},
		"checks clear no calls":         {drill: at(1, calls, "401"), look: at(2, checks, ""), want: failed},
		"calls clear calls":             {drill: at(1, calls, "401"), laterDrill: at(2, calls, ""), want: proved},
		"reads clear no writes":         {drill: readOnly, laterDrill: at(2, calls, ""), want: failed},
		"a look clears checks":          {drill: at(1, checks, "500"), look: at(2, checks, ""), want: proved},
		"not those under a fault":       {drill: dependent, look: at(2, checks, ""), want: failed},
		"another drill's checks do not": {drill: at(1, checks, "500"), laterDrill: at(2, checks, ""), want: failed},
		"it fails at home too":          {drill: at(1, checks, "404"), look: at(2, checks, "404"), home: at(2, checks, "404"), want: unknown},
		"one pod is left":               {drill: at(1, calls, "401"), pods: []string{pods[1], "10.0.0.3:80"}, want: failed},
		"all pods are new":              {drill: at(1, calls, "401"), pods: []string{"10.0.0.3:80"}, want: unknown},
		"an old proof":                  {drill: at(1, calls, ""), pods: []string{"10.0.0.3:80"}, want: unknown},
	} {
		first := destination.Gather(nil, nil, map[string]federation.DrillRun{"a": {Findings: c.drill}}).Failures(port, "standby")
		for _, later := range [][]federation.Finding{c.laterDrill, c.look} {
			for i := range later {
				later[i].After = first
			}
		}
		got := destination.Gather(map[federation.ClusterName]federation.Member{"standby": {}, "home": {}},
			map[federation.ClusterName]federation.Presence{
				"standby": {Moves: federation.MoveReport{Checks: c.look, Pods: []federation.PortPods{{Service: port, Pods: destination.Sample(c.pods)}}}},
				"home":    {Moves: federation.MoveReport{Checks: c.home}},
			}, map[string]federation.DrillRun{"a": {Findings: c.drill}, "b": {Findings: c.laterDrill}}).Judge(port, "standby")
		if got.State != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestFailedWritesAreFoundAmongAnyNumberOfReads(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		reads, writes := rapid.Uint32Range(1, 1e6).Draw(t, "reads"), rapid.Uint32Range(3, 1000).Draw(t, "writes")
		usual := destination.Answers{All: federation.AnswerCounts{reads + writes}, Writes: federation.AnswerCounts{writes}}
		got := destination.Answers{All: federation.AnswerCounts{0: reads, federation.AnswerFailed: writes}, Writes: federation.AnswerCounts{federation.AnswerFailed: writes}}
		if rise := got.AtMost(100).Above(usual, destination.MinRise, destination.Surely); !rise.Writes || rise.Share != 1 {
			t.Fatalf("a read-only standby: %+v", rise)
		}
		if rise := got.Above(got, 0, destination.Clearly); rise.Text != "" {
			t.Fatalf("the same answers as before: %+v", rise)
		}
	})
}
