package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AccessPolicy says who may call the services that this cluster exports from the policy's namespace.
// The gateways enforce it, so it does not apply to calls that reach a pod directly. One matching rule
// in any Enforce policy that selects the service grants access.
//
// If no Enforce policy in this cluster selects an export, the gateways refuse all its calls if
// spec.access.default of the MeshFederation is Deny, or if a NetworkPolicy isolates its pods.
// Otherwise they enforce the policies of the other clusters that export the service or once did, and
// a call must be allowed by each cluster that has some. If no cluster has any, access is
// unrestricted.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="app.kubernetes.io/part-of=causeway"
// +kubebuilder:subresource:status
// +kubebuilder:title="schema 11"
// +kubebuilder:resource:categories=causeway
// +kubebuilder:printcolumn:name="Accepted",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].status`
// +kubebuilder:printcolumn:name="Mode",type=string,JSONPath=`.status.accepted.mode`
// +kubebuilder:printcolumn:name="Services",type=string,JSONPath=`.spec.services`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].message`,priority=1
type AccessPolicy struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec selects services, and names who may call them.
	// +required
	Spec AccessPolicySpec `json:"spec"`

	// status reports which version of the policy is in force.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status AccessPolicyStatus `json:"status,omitempty"`
}

// AccessPolicyList is a list of AccessPolicies.
//
// +kubebuilder:object:root=true
type AccessPolicyList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AccessPolicy `json:"items"`
}

// AccessPolicySpec selects services, and names who may call them.
type AccessPolicySpec struct {
	// services are the names of the ServiceExports that the policy selects. Default: every export
	// of the namespace.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="a service must be the name of a ServiceExport in this namespace: leave services out to select all"
	Services []string `json:"services,omitempty"`

	// mode is Enforce, the default, or Audit. The rules of a policy in mode Audit neither allow nor
	// refuse a call. Gateways count allowed calls that match none of the service's Audit policies, and
	// log summaries.
	// +optional
	// +kubebuilder:default=Enforce
	Mode AccessMode `json:"mode,omitempty"`

	// callerHeader makes gateways tell the pods of HTTP ports who is calling, in the request header
	// Causeway-Caller. It takes effect in mode Audit too. With it, gateways remove a client's own header
	// of that name, except on non-HTTP ports and Passthrough exports.
	// +optional
	CallerHeader bool `json:"callerHeader,omitempty"`

	// allow lists who may call. One matching rule is enough.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:XValidation:rule="size(self) > 0",message="the policy names nobody: add a rule with clusters, regions or callers, or delete the ServiceExport to close the service"
	Allow []AccessRule `json:"allow"`
}

// AccessMode says whether a policy refuses calls or only reports them.
//
// +kubebuilder:validation:Enum=Enforce;Audit
type AccessMode string

// The modes of an AccessPolicy.
const (
	AccessEnforce AccessMode = "Enforce"
	AccessAudit   AccessMode = "Audit"
)

// AccessRule matches a call if every field that it sets matches.
//
// +kubebuilder:validation:XValidation:rule="has(self.clusters) || has(self.regions) || has(self.callers)",message="the rule names nobody: set clusters, regions or callers"
type AccessRule struct {
	// clusters are the members that the call may come from. The list applies to this cluster's own
	// pods too, so name this cluster if they may call. "*" is every member. Default: any.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:XValidation:rule="self.matches('^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$')",message="a cluster must be a member's name, or * for every member"
	Clusters []string `json:"clusters,omitempty"`

	// regions are the regions that the calling cluster may be in. A cluster's region is the one in
	// spec.authority.locations of the MeshFederation, or else the one that an author has signed for
	// it, when it joined or with `causewayctl cluster locate`. A cluster matches no region if it
	// has neither, or if its own spec.cluster.region differs. Default: any.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Regions []RegionName `json:"regions,omitempty"`

	// callers are the workloads that may call. The calling cluster identifies its own pods, and this
	// cluster believes it, so also set clusters unless you trust all members. A client that its
	// cluster cannot identify matches no entry. Default: any.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Callers []AccessCaller `json:"callers,omitempty"`
}

// AccessCaller names the pods of a namespace, or of one service account in it.
type AccessCaller struct {
	// namespace is the calling pod's namespace.
	// +required
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace"`

	// serviceAccount is the calling pod's service account. Default: every service account of the
	// namespace.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	ServiceAccount string `json:"serviceAccount,omitempty"`
}

// AccessPolicyStatus reports which version of a policy is in force.
type AccessPolicyStatus struct {
	// observedGeneration is the generation that the conditions describe.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// accepted is the last spec that the operator accepted whole. A later spec applies even if it is
	// not accepted: an unknown cluster or region in it matches no call, and neither do the rules that
	// exceed the namespace's limit (TooManyRules).
	// +optional
	Accepted *AccessPolicySpec `json:"accepted,omitempty"`

	// acceptedGeneration is the metadata.generation of that spec.
	// +optional
	AcceptedGeneration int64 `json:"acceptedGeneration,omitempty"`

	// conditions are Ready, Accepted and ResolvedRefs.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// Access sets who may call this cluster's exports where no AccessPolicy says so.
type Access struct {
	// default applies to each export that no enforced AccessPolicy in this cluster selects. With Deny,
	// the gateways' access check admits nobody. With Allow, the default, it admits every member's pods,
	// unless a NetworkPolicy isolates the export's pods or another cluster that exports the service, or
	// once did, has an enforced AccessPolicy for it.
	// +optional
	Default AccessDefault `json:"default,omitempty"`
}

// AccessDefault decides for exports without an AccessPolicy.
//
// +kubebuilder:validation:Enum=Allow;Deny
type AccessDefault string

// The choices of Access.Default.
const (
	AccessAllow AccessDefault = "Allow"
	AccessDeny  AccessDefault = "Deny"
)

// Reasons that an AccessPolicy has beside those of a RoutingPolicy.
//
// Accepted is True with Accepted, False with UnknownCluster, UnknownRegion or TooManyRules, and
// Unknown with Pending. ResolvedRefs is a warning: False with TargetNotFound, UnknownCluster or
// UnknownRegion.
const (
	// ReasonUnknownCluster means that a rule names a cluster that is not a member.
	ReasonUnknownCluster = "UnknownCluster"
	// ReasonTooManyRules means that the policies of the namespace together exceed their limit.
	ReasonTooManyRules = "TooManyRules"
)

// ConditionAccessEnforced is on a ServiceExport that has access rules, and says whether they hold
// as they are written. True: Enforced, DefaultDeny. False: AuditOnly, PolicyRefused, PoliciesUnreadable,
// PodsIsolated, SharedRulesUnusable, FlatPodNetwork, CallerHeaderUnsupported; several are joined by commas.
const ConditionAccessEnforced = GroupName + "/AccessEnforced"

// Reasons of the condition AccessEnforced.
const (
	// ReasonEnforced means that the gateways enforce the policies that the message names.
	ReasonEnforced = "Enforced"
	// ReasonDefaultDeny means that nobody may call: no enforced policy selects the export.
	ReasonDefaultDeny = "DefaultDeny"
	// ReasonAuditOnly means that everybody may call: all policies of the export are in mode Audit.
	ReasonAuditOnly = "AuditOnly"
	// ReasonPolicyRefused means that the latest spec of one of the export's policies is not accepted.
	ReasonPolicyRefused = "PolicyRefused"
	// ReasonPoliciesUnreadable means that the operator may not list AccessPolicies, and has closed
	// the export because it had rules before.
	ReasonPoliciesUnreadable = "PoliciesUnreadable"
	// ReasonPodsIsolated means that nobody may call: a NetworkPolicy isolates the pods, and no enforced policy selects the export.
	ReasonPodsIsolated = "PodsIsolated"
	// ReasonSharedRulesUnusable means that nobody may call: the rules of another exporter are unread or too large.
	ReasonSharedRulesUnusable = "SharedRulesUnusable"
	// ReasonFlatPodNetwork means that the pods of a headless export can be reached without a gateway.
	ReasonFlatPodNetwork = "FlatPodNetwork"
	// ReasonCallerHeaderUnsupported means that a policy asks for the caller header on an export whose requests pass unread.
	ReasonCallerHeaderUnsupported = "CallerHeaderUnsupported"
)
