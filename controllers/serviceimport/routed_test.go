package serviceimport

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

func TestRoutedSaysWhereCallsGoAndWhy(t *testing.T) {
	serving := routing.Candidate{Cluster: "us-west", In: true, Share: 1000}
	empty := routing.Candidate{Cluster: "us-east", Reason: routing.ReasonNoReadyEndpoints}
	failing := serving
	failing.Reason, failing.Degraded = routing.ReasonDegraded, federation.Degradation{Symptom: federation.SymptomFailed, Here: 900}
	slower := failing
	slower.Degraded.Symptom, slower.Degraded.Needs = federation.SymptomSlow, federation.NeedsLatencyP99
	for want, candidates := range map[string][]routing.Candidate{
		"AsPlanned: calls go to us-west, ordered by a policy":                                   {slower},
		"ClusterImpaired: calls go to us-west, ordered by a policy (us-east: NoReadyEndpoints)": {serving, empty},
		"CallsFail: calls go to us-west, ordered by a policy (us-west: Degraded)":               {failing},
		"NoEligibleCluster: no cluster can take calls (us-east: NoReadyEndpoints)":              {empty},
	} {
		if reason, text := destination(&routing.Decision{Rule: "a policy", Candidates: candidates}); reason+": "+text != want {
			t.Errorf("got %s: %s\nwant %s", reason, text, want)
		}
	}
}
