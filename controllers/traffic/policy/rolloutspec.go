package policy

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// RolloutSpec is spec.rollout for a plan, which may be nil.
func RolloutSpec(plan *federation.RolloutPlan) *api.Rollout {
	if plan == nil {
		return nil
	}
	out := &api.Rollout{}
	for _, w := range plan.Waves {
		var wave api.RolloutWave
		for _, region := range w.Regions {
			wave.Regions = append(wave.Regions, api.RegionName(region))
		}
		for _, cluster := range w.Clusters {
			wave.Clusters = append(wave.Clusters, api.ClusterName(cluster))
		}
		out.Waves = append(out.Waves, wave)
	}
	if plan.Bake > 0 {
		out.Bake = &metav1.Duration{Duration: plan.Bake}
	}
	if plan.MaxLatency > 0 {
		out.MaxLatency = &metav1.Duration{Duration: plan.MaxLatency}
	}
	if plan.MaxErrors.Known {
		out.MaxErrorRate = fmt.Sprintf("%g%%", float64(plan.MaxErrors.PerMille)/10)
	}
	return out
}
