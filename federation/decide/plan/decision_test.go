package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

// towardsWest is a world in which a drain of us-east would move all calls to us-west.
func towardsWest(home, standby, callers []federation.Finding) (plan.World, plan.Change) {
	w := world(policy("p", 1, "us-east", "us-west"))
	w.Presence = map[federation.ClusterName]federation.Presence{
		"us-east": {Moves: federation.MoveReport{Checks: home}}, "us-west": {Moves: federation.MoveReport{Checks: standby}},
		"eu-west": {Moves: federation.MoveReport{Calls: callers}},
	}
	return w, plan.Change{Drain: []federation.Drain{{ID: federation.PolicyID{Name: "d"}, Region: "us-east"}}}
}

func found(cluster federation.ClusterName, kind federation.DrillEvidence, failure string) []federation.Finding {
	return []federation.Finding{{Service: port, Cluster: cluster, At: time.Unix(60, 0), Evidence: kind, Failure: failure}}
}

// The outcomes are given by the first letters of proceed, warn and refuse.
func TestTheOutcomeOfAMoveForEachEvidence(t *testing.T) {
	const calls, checks, dials = federation.EvidenceCalls, federation.EvidenceChecks, federation.EvidenceConnections
	looks := [][]federation.Finding{nil, found("", dials, ""), found("", dials, "refused"), found("", checks, ""), found("", checks, "500")}
	for name, c := range map[string]struct {
		drill, callers []federation.Finding
		// want has a word for each of looks at home, with a letter for each at the standby.
		want string
	}{
		"no other evidence":        {want: "wwwpw wwrpr wwwpw wwrpr wwwpw"},
		"a drill's calls passed":   {drill: found("us-west", calls, ""), want: "ppwpw pprpr ppwpw pprpr ppwpw"},
		"a drill's calls failed":   {drill: found("us-west", calls, "401"), want: "rrrrr rrrrr rrrrr rrrrr rrrrr"},
		"a drill's check failed":   {drill: found("us-west", checks, "500"), want: "rrrpw rrrpr wwwpw rrrpr wwwpw"},
		"callers fail there":       {callers: found("us-west", calls, "500"), want: "rrrrr rrrrr rrrrr rrrrr rrrrr"},
		"callers fail at the home": {callers: found("us-east", calls, "500"), want: "wwwpw wwwpw wwwpw wwwpw wwwpw"},
	} {
		var words []string
		for _, home := range looks {
			word := ""
			for _, standby := range looks {
				runs, standby := map[string]federation.DrillRun{"drill": {Findings: c.drill}}, slices.Clone(standby)
				for i := range standby { // the look follows the drill
					standby[i].After = destination.Gather(nil, nil, runs).Failures(port, "us-west")
				}
				w, drain := towardsWest(home, standby, c.callers)
				w.Runs = runs
				switch p := mustMake(t, w, drain); {
				case p.FailedDestinations() != "":
					word += "r"
				case p.Warning() != "":
					word += "w"
				default:
					word += "p"
				}
			}
			words = append(words, word)
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}
