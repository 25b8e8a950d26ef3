package check

import (
	"slices"
	"strings"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAClusterThatReachesNobodyPrintsItsSeed(t *testing.T) {
	for peers, printed := range map[int]bool{1: true, 2: false} {
		f := healthy(peers)
		f.join()
		f.set(api.ConditionPolicyStoreReady, api.ReasonUnreachable)
		f.linkToBDown(liveness.ReasonNobodyReachesIt)
		f.Status.Value.Gateways = []explain.Gateway{{Connected: true, Advertise: "192.0.2.7:15443"}}
		got := findings(t, Judge(f))
		if slices.ContainsFunc(got, func(s string) bool {
			return strings.Contains(s, `"seeds":[{"cluster":"a","addresses":["192.0.2.7:15443"]}]`)
		}) != printed {
			t.Errorf("with %d peers, of which one is down:\n%s", peers, strings.Join(got, "\n"))
		}
	}
}
