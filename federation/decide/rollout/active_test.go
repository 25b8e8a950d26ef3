package rollout_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

func TestAPromotionSkipsWavesAndIsNeverTakenBack(t *testing.T) {
	version := func(generation int64, active federation.ClusterName) federation.PolicyVersion {
		return federation.PolicyVersion{Generation: generation, Rules: federation.Rules{Active: federation.Active{Cluster: active}}}
	}
	for _, newest := range []federation.ClusterName{"b", ""} {
		p := federation.Policy{
			PolicyVersion: version(2, newest), History: []federation.PolicyVersion{version(1, "a")},
			Rollout: &federation.RolloutPlan{Waves: []federation.Wave{{Clusters: []federation.ClusterName{"first"}}}},
		}
		for _, p.Undo = range []int64{0, 1} {
			for _, record := range []*federation.Rollout{nil, {To: 2, From: 1, Phase: federation.RolloutProgressing}, {To: 2, From: 1, Phase: federation.RolloutRolledBack}} {
				if got, why, _ := rollout.InForce(p, record, federation.Member{Name: "last"}); got.Active.Cluster != newest {
					t.Errorf("with undo %d and %+v, %q is active: %+v", p.Undo, record, got.Active.Cluster, why)
				}
			}
		}
	}
}
