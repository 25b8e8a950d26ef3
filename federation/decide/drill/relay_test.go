package drill

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestABrokenLinkMayLeaveOnlyARelayedCluster(t *testing.T) {
	for via, want := range map[federation.ClusterName]string{"d": "", "b": ReasonNoHome} {
		r := newRig(t)
		r.in.Members["d"] = federation.Member{Name: "d", Region: "region-d"}
		r.in.Verdicts["c"] = federation.Verdict{Kind: federation.LinkDown}
		r.in.World.Inputs.Relays = map[federation.ClusterName][]federation.ClusterName{"c": {via}}
		cut := federation.DrillSpec{Target: federation.DrillTarget{From: "a", To: "b"}, Fault: federation.Fault{Kind: federation.FaultBlackHole}}
		if got := deaf(r.in.World, []federation.DrillSpec{cut}); got.Reason != want {
			t.Errorf("with a relay in %s: %+v, want %q", via, got, want)
		}
	}
}
