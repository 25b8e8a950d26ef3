package v1alpha1

// UnlistedPlaces is what becomes of the clusters that an order does not name.
//
// +kubebuilder:validation:Enum=Last;Never
type UnlistedPlaces string

// CallerOrder is the order or the weights for some calling clusters.
//
// +kubebuilder:validation:XValidation:rule="[has(self.regions), has(self.regionWeights), has(self.clusters), has(self.clusterWeights)].exists_one(set, set)",message="an entry of callers needs exactly one of regions, regionWeights, clusters and clusterWeights"
type CallerOrder struct {
	// from selects the calling clusters.
	// +required
	From CallingClusters `json:"from"`

	// regions is the order of regions for these callers. It works like spec.regions.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a == b))",message="each region may stand only once in regions"
	Regions []RegionName `json:"regions,omitempty"`

	// regionWeights splits these callers' connections between regions. It works like
	// spec.regionWeights.
	// +optional
	// +listType=map
	// +listMapKey=region
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	RegionWeights []RegionWeight `json:"regionWeights,omitempty"`

	// clusters is the order of clusters for these callers. It works like spec.clusters.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a == b))",message="each cluster may stand only once in clusters"
	Clusters []ClusterName `json:"clusters,omitempty"`

	// clusterWeights splits these callers' connections between clusters. It works like
	// spec.clusterWeights.
	// +optional
	// +listType=map
	// +listMapKey=cluster
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	ClusterWeights []ClusterWeight `json:"clusterWeights,omitempty"`

	// unlisted is what these callers do with clusters that this entry does not name. Last tries them
	// last, and Never sends them no calls. Default: the value of spec.unlisted.
	// +optional
	Unlisted UnlistedPlaces `json:"unlisted,omitempty"`
}

// CallingClusters selects clusters as a rollout's wave does.
//
// +kubebuilder:validation:XValidation:rule="(has(self.regions) && size(self.regions) > 0) || (has(self.clusters) && size(self.clusters) > 0)",message="from must name a region or a cluster"
type CallingClusters struct {
	// regions selects all clusters in these regions.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	Regions []RegionName `json:"regions,omitempty"`

	// clusters selects clusters by name.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	Clusters []ClusterName `json:"clusters,omitempty"`
}

// ConditionRulesApply says that a RoutingPolicy's callers, unlisted, manual failback, near, reads and session each have their effect, and
// that its settings work together with those of other policies. It does not count for Ready. True: RulesApply. False: NoEffect, SettingsClash.
const ConditionRulesApply = "RulesApply"

// Reasons of the condition RulesApply.
const (
	ReasonRulesApply = "RulesApply"
	// ReasonNoEffect means that an entry matches no caller, that a target is headless, that nobody exports a service of near, or that a Service's selector leads past holds or near.
	ReasonNoEffect = "NoEffect"
	// ReasonSettingsClash means that a service takes two settings from different policies, and that one of them overrides the other.
	ReasonSettingsClash = "SettingsClash"
)
