package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FailbackMode says who returns traffic to a cluster that has failed.
//
// +kubebuilder:validation:Enum=Automatic;Manual
type FailbackMode string

// The modes.
const (
	FailbackAutomatic FailbackMode = "Automatic"
	FailbackManual    FailbackMode = "Manual"
)

// Failback says when traffic returns to a cluster that has failed.
type Failback struct {
	// mode Manual holds a cluster that has failed, as if it were drained, until it is released.
	// A held cluster remains the last resort. Automatic returns after spill.dwell.
	// +required
	Mode FailbackMode `json:"mode"`

	// after is how long a failure must last for the cluster to be held, 5s to 1h. Default: 10s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('5s') && duration(self) <= duration('1h')",message="after must lie between 5s and 1h"
	After *metav1.Duration `json:"after,omitempty"`

	// release ends all holds of the policy's services when it is raised. `causewayctl failback`
	// raises it. A lower number does nothing.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=2147483647
	Release int32 `json:"release,omitempty"`

	// skipChecks releases without checking the held clusters first.
	// +optional
	SkipChecks bool `json:"skipChecks,omitempty"`
}

// FailbackStatus is what became of spec.failback.release.
type FailbackStatus struct {
	// release is the highest number that was published.
	// +optional
	Release int32 `json:"release,omitempty"`

	// refused is the highest number that was refused. Only a higher one is tried.
	// +optional
	Refused int32 `json:"refused,omitempty"`
}

// ConditionReleased of a RoutingPolicy is False with the reason DestinationFails after a refused release, until one
// is published. Otherwise it is absent.
const ConditionReleased = "Released"
