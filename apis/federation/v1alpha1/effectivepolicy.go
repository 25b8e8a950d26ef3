package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// EffectivePolicy shows the version of a published RoutingPolicy that this cluster uses or awaits,
// wherever the policy was applied. It shows only that policy's own settings, not those that a service
// inherits from other policies.
//
// The operator writes it as "<origin>.<name>" in the policy's namespace, if this cluster has that
// namespace, and reverts edits. To change it, change the RoutingPolicy in the origin cluster. The
// defaults of a MeshFederation appear as "<origin>-defaults" in Causeway's own namespace.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="app.kubernetes.io/part-of=causeway"
// +kubebuilder:subresource:status
// +kubebuilder:title="schema 11"
// +kubebuilder:resource:shortName=epol,categories=causeway
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Origin",type=string,JSONPath=`.spec.origin`
// +kubebuilder:printcolumn:name="Regions",type=string,JSONPath=`.spec.regions`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Order",type=integer,JSONPath=`.spec.order`,priority=1
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,priority=1
type EffectivePolicy struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the policy as the policy store holds it.
	// +required
	Spec EffectivePolicySpec `json:"spec"`

	// status says whether it is in force.
	// +optional
	Status EffectivePolicyStatus `json:"status,omitempty"`
}

// EffectivePolicyList is a list of EffectivePolicies.
//
// +kubebuilder:object:root=true
type EffectivePolicyList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []EffectivePolicy `json:"items"`
}

// EffectivePolicySpec is a policy as the policy store holds it.
type EffectivePolicySpec struct {
	// origin is the cluster that authored the policy.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Origin string `json:"origin"`

	// policyName is the policy's name in the origin cluster.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	PolicyName string `json:"policyName"`

	// generation is the generation of the RoutingPolicy that introduced the version shown. This cluster
	// uses that version, unless the condition Ready has the reason AwaitingRollout.
	// +optional
	Generation int64 `json:"generation,omitempty"`

	// newestGeneration is the latest published generation. During a rollout, an earlier one
	// may be in effect here.
	// +optional
	NewestGeneration int64 `json:"newestGeneration,omitempty"`

	// order is a serial number that the policy got when it was first published. If equally specific
	// policies disagree on a setting other than residency or active, the lowest number wins.
	// +required
	Order int64 `json:"order"`

	// revision is the policy store's revision of the policy's last change.
	// +required
	Revision int64 `json:"revision"`

	// scope is how the policy selects services: Name, Labels, Namespace, or Federation for the defaults
	// of a MeshFederation. Except for residency and active, a service takes each setting from the most
	// specific policy that sets it.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	Scope string `json:"scope,omitempty"`

	// targets are names of ServiceImports in this namespace. A selector appears as
	// "label=value", and all services as "*".
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Targets []string `json:"targets"`

	// regions is the order of preference, best first.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Regions []string `json:"regions"`

	// onPartition is how an unreachable cluster is treated: Keep, Demote, Withdraw or
	// WithdrawWithQuorum. It shows Demote if the policy does not set that field, even if a service
	// inherits another value.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	OnPartition string `json:"onPartition,omitempty"`

	// maxRecordAge is the maximum age of a cluster's health records. Unset means no limit.
	// +optional
	// +kubebuilder:validation:Type=string
	MaxRecordAge *metav1.Duration `json:"maxRecordAge,omitempty"`

	// rules describes the rules that have no separate field, as text.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Rules string `json:"rules,omitempty"`
}

// EffectivePolicyStatus says whether a policy is in force.
type EffectivePolicyStatus struct {
	// why explains why this version is in effect or awaited here.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Why string `json:"why,omitempty"`

	// rollout is the latest version's progress, if the policy has a rollout plan.
	// +optional
	Rollout *RolloutStatus `json:"rollout,omitempty"`

	// conditions holds the condition Ready.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// overriddenBy is the name of the EffectivePolicy that overrides this one. It is set if this policy
	// loses a setting to an equally specific one for at least one service, or if more specific policies
	// override all its settings for all its services.
	// +optional
	OverriddenBy string `json:"overriddenBy,omitempty"`
}

// Reasons of the condition Ready of an EffectivePolicy. True: InForce. False:
// Overridden, AwaitingRollout.
const (
	// ReasonInForce: routing follows this policy for all its targets.
	ReasonInForce = "InForce"
	// ReasonOverridden: a policy that is equally narrow and older, in status.overriddenBy,
	// overrides one of its settings, or narrower ones override all; the message names
	// them.
	ReasonOverridden = "Overridden"
	// ReasonAwaitingRollout: the policy is new, and its rollout has not come here yet.
	ReasonAwaitingRollout = "AwaitingRollout"
)
