package serviceimport

import (
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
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

// A headless pod that flaps has its import's objects written without a pause.
func TestRoutedIsWrittenWhileOtherObjectsNeverRest(t *testing.T) {
	r := newRig(t)
	r.reconcile()
	r.fake.view.Leading = true
	r.fake.view.Decisions = map[federation.ServicePort]routing.Decision{{Service: r.name, Port: 80}: {Candidates: []routing.Candidate{{Cluster: "us-east", In: true, Share: 1000}}}}
	r.wrote.Store(time.Now().Add(time.Hour).UnixNano()) // no look finds the last write old enough
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = r.keepRouted(t.Context()) })
	controllertest.Await(t, "Routed", func() bool { return meta.IsStatusConditionTrue(r.get().Status.Conditions, api.ConditionRouted) })
}
