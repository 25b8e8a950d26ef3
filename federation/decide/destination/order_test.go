package destination_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// Drills fail their checks while looks begin and pass, in any order. Each finding is stamped by a clock that is off by up to a day.
func TestOnlyAPassThatBeganAfterEveryFailureProves(t *testing.T) {
	port, members := federation.ServicePort{Port: 80}, map[federation.ClusterName]federation.Member{"standby": {}}
	rapid.Check(t, func(t *rapid.T) {
		runs, presence := map[string]federation.DrillRun{}, map[federation.ClusterName]federation.Presence{}
		var step, lastFailure, lookBegan, passBegan int
		var known federation.FindingIDs
		finding := func(t *rapid.T) federation.Finding {
			skew := rapid.Int64Range(-86400, 86400).Draw(t, "skew")
			return federation.Finding{Service: port, Cluster: "standby", Evidence: federation.EvidenceChecks, At: time.Unix(1e9+skew, int64(step))}
		}
		t.Repeat(map[string]func(*rapid.T){
			"a drill fails": func(t *rapid.T) {
				f := finding(t)
				f.Failure, lastFailure = "status 500", step
				runs[fmt.Sprint(rapid.IntRange(1, 4).Draw(t, "drill"))] = federation.DrillRun{Findings: []federation.Finding{f}}
			},
			"a look begins": func(*rapid.T) {
				known, lookBegan = destination.Gather(members, presence, runs).Failures(port, "standby"), step
			},
			"the look passes": func(t *rapid.T) {
				f := finding(t)
				f.After, passBegan = known, max(lookBegan, 1) // a look that has not begun here began before everything
				presence["standby"] = federation.Presence{Moves: federation.MoveReport{Checks: []federation.Finding{f}}}
			},
			"": func(t *rapid.T) {
				want := federation.DestinationUnknown
				if passBegan > lastFailure {
					want = federation.DestinationProved
				} else if lastFailure > 0 {
					want = federation.DestinationFailed
				}
				if got := destination.Gather(members, presence, runs).Judge(port, "standby"); got.State != want {
					t.Fatalf("the last failure came at step %d, and the last pass began at step %d: %s, want %s", lastFailure, passBegan, got, want)
				}
				step++
			},
		})
	})
}
