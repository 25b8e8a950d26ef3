package schema

import (
	"github.com/causeway-mesh/causeway/federation"
)

type callerValue struct {
	FromRegions    []federation.Region      `json:"fromRegions,omitempty"`
	FromClusters   []federation.ClusterName `json:"fromClusters,omitempty"`
	Regions        []federation.Region      `json:"regions,omitempty"`
	Weights        []weightValue            `json:"weights,omitempty"`
	Clusters       []federation.ClusterName `json:"clusters,omitempty"`
	ClusterWeights []clusterWeightValue     `json:"clusterWeights,omitempty"`
	Unlisted       federation.Unlisted      `json:"unlisted,omitempty"`
}

func callersToValue(all []federation.CallerOrder) (out []callerValue) {
	for _, o := range all {
		v := callerValue{FromRegions: o.From.Regions, FromClusters: o.From.Clusters, Regions: o.Regions, Clusters: o.Clusters, Unlisted: o.Unlisted}
		for _, w := range o.Weights {
			v.Weights = append(v.Weights, weightValue(w))
		}
		for _, w := range o.ClusterWeights {
			v.ClusterWeights = append(v.ClusterWeights, clusterWeightValue(w))
		}
		out = append(out, v)
	}
	return out
}

func readCallers(all []callerValue) (out []federation.CallerOrder) {
	for _, v := range all {
		o := federation.CallerOrder{From: federation.Wave{Regions: v.FromRegions, Clusters: v.FromClusters}, Regions: v.Regions, Clusters: v.Clusters, Unlisted: readUnlisted(v.Unlisted)}
		for _, w := range v.Weights {
			o.Weights = append(o.Weights, federation.RegionWeight(w))
		}
		for _, w := range v.ClusterWeights {
			o.ClusterWeights = append(o.ClusterWeights, federation.ClusterWeight(w))
		}
		out = append(out, o)
	}
	return out
}

func readUnlisted(u federation.Unlisted) federation.Unlisted {
	return known(u, federation.UnlistedLast, federation.UnlistedNever)
}
