package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ActiveCluster is the one cluster that serves a policy's targets.
type ActiveCluster struct {
	// cluster is the member that serves. Changing it is a promotion, for which you must also raise
	// promotion. The old cluster is first fenced, so that gateways refuse calls to it, and then the new
	// one starts serving.
	// +required
	Cluster ClusterName `json:"cluster"`

	// promotion numbers the promotions, from 1. Another cluster starts serving only if you raise this
	// number, so an old manifest is refused. If you delete this policy, the other clusters stay fenced.
	// `causewayctl unfence` lifts the fence.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	Promotion int32 `json:"promotion,omitempty"`

	// lease is how long the active cluster keeps serving while it is cut off from the policy store or
	// its operator is down, 5s to 10m. If the old cluster does not answer during a promotion, the new
	// one waits about this long before it serves. Default: 30s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('5s') && duration(self) <= duration('10m')",message="lease must lie between 5s and 10m"
	Lease *metav1.Duration `json:"lease,omitempty"`

	// paused fences the active cluster too, so that no cluster serves, for example while you promote
	// its database. If you pause a cluster that is already serving, you must raise promotion to let it
	// serve again.
	// +optional
	Paused bool `json:"paused,omitempty"`

	// skipDial lets a promotion go ahead even if the new cluster's pods do not answer or fail the
	// health check, or if services that follow this one through near fail their checks there. Use it
	// for a standby that works only once it is promoted. It skips no other safety check.
	// +optional
	SkipDial bool `json:"skipDial,omitempty"`
}

// ActiveStatus is how far the last promotion has come.
type ActiveStatus struct {
	// cluster is the active cluster of the published version.
	Cluster ClusterName `json:"cluster"`

	// promotion is the value of spec.active.promotion in the published version.
	// +optional
	Promotion int32 `json:"promotion,omitempty"`

	// phase is Closing (another cluster may still serve, or the active cluster does not serve yet),
	// Paused (no cluster serves), Open (only the active cluster serves), or Unavailable (the active
	// cluster cannot serve, or its lease may have ended).
	Phase ActivePhase `json:"phase"`

	// message explains the phase, such as what the promotion is waiting for.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// RefusedPromotion is a value of spec.active that the operator has refused, and never tries again.
type RefusedPromotion struct {
	// cluster is the refused value of spec.active.cluster.
	Cluster ClusterName `json:"cluster"`

	// promotion is the refused value of spec.active.promotion.
	// +optional
	Promotion int32 `json:"promotion,omitempty"`

	// paused is the refused value of spec.active.paused.
	// +optional
	Paused bool `json:"paused,omitempty"`

	// skipDial is the refused value of spec.active.skipDial.
	// +optional
	SkipDial bool `json:"skipDial,omitempty"`

	// reason is NotPromoted or StalePromotion.
	// +kubebuilder:validation:MaxLength=128
	Reason string `json:"reason"`

	// message gives the cause, and says how to promote.
	// +kubebuilder:validation:MaxLength=8192
	Message string `json:"message"`
}

// ActivePhase is a step of a promotion.
type ActivePhase string

// The phases of an ActiveStatus.
const (
	ActiveClosing ActivePhase = "Closing"
	ActivePaused  ActivePhase = "Paused"
	ActiveOpen    ActivePhase = "Open"
	// ActiveUnavailable: calls fail, for example because the cluster has no gateway or no lease.
	ActiveUnavailable ActivePhase = "Unavailable"
)

// ClusterWeight is a cluster's share of new connections, beside the others' weights.
type ClusterWeight struct {
	// cluster is the member's name.
	// +required
	Cluster ClusterName `json:"cluster"`

	// weight is the cluster's relative share. With 0, the cluster gets only the traffic that the
	// clusters with a weight cannot take.
	// +required
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1000
	Weight int32 `json:"weight"`
}

// Reasons of the condition Accepted of a RoutingPolicy that names clusters, beside ReasonUnknownCluster.
const (
	// ReasonClusterNotReady: the first active cluster cannot serve yet.
	// The policy is checked again.
	ReasonClusterNotReady = "ClusterNotReady"
	// ReasonNotPromoted: a change of spec.active.cluster was refused. That value of spec.active is never tried again.
	ReasonNotPromoted = "NotPromoted"
	// ReasonStalePromotion: spec.active is older than the promotion in force. That value of spec.active is never tried again.
	ReasonStalePromotion = "StalePromotion"
)

// ConditionFenceSafe is a warning of a RoutingPolicy whose targets have an active cluster: False says what an
// ordinary mistake or failure would cost. The message has every risk, and the reason is that of the first.
const ConditionFenceSafe = "FenceSafe"

// The reasons of ConditionFenceSafe.
const (
	ReasonFenceSafe = "FenceSafe"
	// ReasonStoreAtRisk: the policy store would not survive the loss of one cluster.
	ReasonStoreAtRisk = "StoreAtRisk"
	// ReasonFenceKept: the policy has no spec.active, and a target's fence has outlived an earlier policy.
	ReasonFenceKept = "FenceKept"
)

// AnnotationPromoted is written on a RoutingPolicy by `causewayctl promote`, as "3=us-west". A sync of a manifest
// without spec.active.promotion puts the old cluster back and leaves the new number. This tells that from a promotion.
const AnnotationPromoted = GroupName + "/promoted"

// NotPromotedRemedy ends the message of a condition with ReasonNotPromoted.
const NotPromotedRemedy = "; to try again, run `causewayctl promote`, or raise spec.active.promotion"

// ConditionFenceInForce is on a ServiceExport only while it is False, with ReasonAwaitingFence or ReasonAwaitingPolicy.
const ConditionFenceInForce = "FenceInForce"

// ReasonAwaitingFence means that a new export is not published, because a RoutingPolicy in its cluster names another
// cluster as active, and no fence is in force yet.
const ReasonAwaitingFence = "AwaitingFence"

// ReasonAwaitingPolicy means that an export serves nothing, because the service shows a sign of data, another
// copy serves or has served, and no RoutingPolicy says which serves.
const ReasonAwaitingPolicy = "AwaitingPolicy"
