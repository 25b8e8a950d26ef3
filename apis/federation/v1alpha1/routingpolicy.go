package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RoutingPolicy decides which clusters receive the calls to services of its namespace. Clients of a
// headless service choose their pod themselves. Apply the policy in an author, which is a cluster
// that may change the federation. It then takes effect in all clusters. An EffectivePolicy shows
// the version in use.
//
// A service takes each setting from the most specific policy that sets it: by name, then by label,
// then the whole namespace, then spec.defaults of a MeshFederation. A field's default applies only
// if none of them sets it. The residency rules of every matching policy apply.
//
// If equally specific policies disagree on a setting, the one with the lowest status.order wins
// that setting. For active, the highest promotion wins. The losers report Accepted=False, reason
// Conflict, and their other settings still apply. If several authors have a policy of the same
// name, the oldest supplies the settings, and equal copies are no conflict.
//
// If the operator rejects a change, the last published version stays in effect. The residency
// rule of the change applies in addition.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="app.kubernetes.io/part-of=causeway"
// +kubebuilder:subresource:status
// +kubebuilder:title="schema 11"
// +kubebuilder:resource:shortName=rpol,categories=causeway
// +kubebuilder:printcolumn:name="Accepted",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].status`
// +kubebuilder:printcolumn:name="Published",type=string,JSONPath=`.status.conditions[?(@.type=="Published")].status`
// +kubebuilder:printcolumn:name="Regions",type=string,JSONPath=`.spec.regions`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Order",type=integer,JSONPath=`.status.order`,priority=1
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].reason`,priority=1
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].message`,priority=1
// +kubebuilder:printcolumn:name="Active",type=string,JSONPath=`.status.active.cluster`,priority=1
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.active.phase`,priority=1
// +kubebuilder:printcolumn:name="Promotion",type=integer,JSONPath=`.status.active.promotion`,priority=1
type RoutingPolicy struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec selects services and sets their rules.
	// +required
	Spec RoutingPolicySpec `json:"spec"`

	// status reports whether the policy is in effect.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status RoutingPolicyStatus `json:"status,omitempty"`
}

// RoutingPolicyList is a list of RoutingPolicies.
//
// +kubebuilder:object:root=true
type RoutingPolicyList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []RoutingPolicy `json:"items"`
}

// RoutingPolicySpec names services and the rules for them.
//
// +kubebuilder:validation:XValidation:rule="has(self.targetRefs) != has(self.targetSelector)",message="a RoutingPolicy needs either targetRefs, which name ServiceImports, or a targetSelector ({} is the whole namespace), and not both"
// +kubebuilder:validation:XValidation:rule="!has(self.active) || !(has(self.regions) || has(self.regionWeights) || has(self.clusters) || has(self.clusterWeights))",message="active lets one cluster serve, so it excludes regions, regionWeights, clusters and clusterWeights"
// +kubebuilder:validation:XValidation:rule="!has(self.active) || has(self.targetRefs)",message="active needs targetRefs: a change of labels must not lift a fence"
// +kubebuilder:validation:XValidation:rule="!has(self.active) || !(has(self.callers) || has(self.failback))",message="active lets one cluster serve and never fails over, so it excludes callers and failback"
// +kubebuilder:validation:XValidation:rule="!has(self.active) || !has(self.near)",message="active lets one cluster serve, so it excludes near: put near in the policy of the services that call this one"
type RoutingPolicySpec struct {
	// targetRefs are the ServiceImports, in the policy's namespace, that the policy applies to. Each
	// may appear once. A missing one gives ResolvedRefs=False. The policy is still published, unless it
	// sets active and the active cluster does not export the service.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a.name == b.name))",message="each ServiceImport may be named only once in targetRefs"
	TargetRefs []LocalPolicyTargetReference `json:"targetRefs,omitempty"`

	// targetSelector selects the services of the namespace by the labels of their ServiceExports,
	// instead of targetRefs. If a service has several exports, the labels of the oldest one count.
	// Residency rules apply if any export matches.
	// +optional
	TargetSelector *TargetSelector `json:"targetSelector,omitempty"`

	RoutingRules `json:",inline"`

	// active lets exactly one cluster serve the policy's services. Gateways refuse calls to those
	// services in every other cluster, and end the connections that are open there. Clients that bypass
	// the gateways are not stopped. Nothing fails over until you change active.cluster and raise
	// active.promotion. A change of this field skips rollout waves and is never rolled back.
	// +optional
	Active *ActiveCluster `json:"active,omitempty"`

	// failback says whether traffic returns by itself to a cluster that has failed. Default: it does.
	// +optional
	Failback *Failback `json:"failback,omitempty"`

	// near names up to 16 dependencies that the policy's services follow, each as "name" or
	// "namespace/name". A cluster is near if, for every dependency, a cluster in its own region is a
	// first choice for its calls. With weights, every cluster that has a weight above 0 is a first
	// choice. Among the healthy clusters, the near ones get the calls first, unless their weight is 0.
	// The services can therefore move when a dependency fails over, is drained or is promoted. If no
	// healthy cluster is near, the order of clusters does not change.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Near []NearService `json:"near,omitempty"`

	// reset names up to 32 settings that keep their built-in defaults, whatever a broader policy sets,
	// such as http.timeout, spill.floor or near. The name "order" stands for regions, clusters, their
	// weights, callers and unlisted. An unknown name gives Accepted=False, and the message lists the
	// valid names. Do not name a setting that this policy also sets.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=64
	Reset []string `json:"reset,omitempty"`

	// rollout applies a change of this policy in waves of calling clusters, and rolls it back
	// everywhere if a gate (maxErrorRate or maxLatency) fails. An edit that tightens residency or
	// changes active skips the waves, and is not rolled back. Default: a change applies in all clusters
	// at once.
	// +optional
	Rollout *Rollout `json:"rollout,omitempty"`
}

// NearService is a service of the policy's namespace by its name, or any as "namespace/name".
//
// +kubebuilder:validation:MaxLength=127
// +kubebuilder:validation:XValidation:rule="self.matches('^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/)?[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$')",message="an entry of near must be a service's name or namespace/name, such as postgres or data/postgres, without a port or a domain"
type NearService string

// Rollout is how a change comes into force. status.rollout tells how far it has come;
// `causewayctl rollout` shows, pauses, resumes and undoes it.
type Rollout struct {
	// waves are the groups of clusters, in order. Clusters that no wave names form a last
	// wave.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Waves []RolloutWave `json:"waves"`

	// bake is how long a wave is observed after its clusters have the change, 0s to 24h. With
	// maxErrorRate or maxLatency, a wave is observed for at least 20s. Default 1m.
	// +optional
	// +kubebuilder:default="1m"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s') && duration(self) <= duration('24h')",message="bake must lie between 0s and 24h"
	Bake *metav1.Duration `json:"bake,omitempty"`

	// maxErrorRate is the share of calls that may fail for the clients of each cluster that has the
	// change, such as "1%" or "0.5%". Exceeding it for 5s, after the first 10s, rolls the change back. A
	// call is a request on an HTTP or gRPC port, and a connection or UDP flow on any other port.
	// Default: no limit.
	// +optional
	// +kubebuilder:validation:MaxLength=6
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')",message="maxErrorRate must be written in percent from 0% to 100% with at most one decimal, such as 0.5%"
	MaxErrorRate string `json:"maxErrorRate,omitempty"`

	// maxLatency is the limit on the p99 time until a pod accepts a call, for the clients of each
	// cluster that has the change, 1ms to 1m. Exceeding it for 5s, after the first 10s, rolls the change
	// back. With objectives.latencyOf: Response, it also limits the time until a response begins.
	// Default: no limit.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1m')",message="maxLatency must lie between 1ms and 1m"
	MaxLatency *metav1.Duration `json:"maxLatency,omitempty"`
}

// RolloutWave names clusters.
//
// +kubebuilder:validation:XValidation:rule="(has(self.regions) && size(self.regions) > 0) || (has(self.clusters) && size(self.clusters) > 0)",message="a wave must name a region or a cluster"
type RolloutWave struct {
	// regions are the regions whose clusters belong to the wave.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	Regions []RegionName `json:"regions,omitempty"`

	// clusters are the clusters that belong to the wave by name.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=64
	Clusters []ClusterName `json:"clusters,omitempty"`
}

// TargetSelector chooses services by the labels of their ServiceExports.
type TargetSelector struct {
	// matchLabels are the labels that the export must have. If there are none, every service
	// of the namespace matches.
	// +optional
	// +kubebuilder:validation:MaxProperties=8
	// +kubebuilder:validation:XValidation:rule="self.all(k, size(k) > 0 && size(k) <= 317 && size(self[k]) <= 63)",message="matchLabels must hold label keys and values as ServiceExports have them: at most 63 characters in a value"
	MatchLabels map[string]string `json:"matchLabels,omitempty"`
}

// ClusterName is a member's name.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="a cluster name must be a DNS label: lower-case letters, digits and '-', beginning and ending with a letter or digit"
type ClusterName string

// PartitionPolicy is what becomes of a cluster whose data path is dead.
//
// +kubebuilder:validation:Enum=Keep;Demote;Withdraw;WithdrawWithQuorum
type PartitionPolicy string

// The partition policies; see RoutingRules.OnPartition.
const (
	PartitionKeep               PartitionPolicy = "Keep"
	PartitionDemote             PartitionPolicy = "Demote"
	PartitionWithdraw           PartitionPolicy = "Withdraw"
	PartitionWithdrawWithQuorum PartitionPolicy = "WithdrawWithQuorum"
)

// LocalPolicyTargetReference names an object in the policy's namespace.
type LocalPolicyTargetReference struct {
	// group must be multicluster.x-k8s.io.
	// +optional
	// +kubebuilder:default=multicluster.x-k8s.io
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self == 'multicluster.x-k8s.io'",message="targetRefs must have the group multicluster.x-k8s.io: a RoutingPolicy attaches to ServiceImports"
	Group string `json:"group,omitempty"`

	// kind must be ServiceImport.
	// +optional
	// +kubebuilder:default=ServiceImport
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self == 'ServiceImport'",message="targetRefs must have the kind ServiceImport"
	Kind string `json:"kind,omitempty"`

	// name is the name of the ServiceImport.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
}

// RoutingPolicyStatus is what became of a policy.
type RoutingPolicyStatus struct {
	// observedGeneration is the generation that the conditions describe.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions are Ready, Accepted, Published and ResolvedRefs. Where they apply, there are also
	// RulesApply, FenceSafe, CallersFenced, WithinErrorBudget and Released.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// order is a serial number that the policy gets when it is first published. It is unset while this
	// cluster has not published the policy.
	// +optional
	Order int64 `json:"order,omitempty"`

	// revision is the policy store's revision of the last publication.
	// +optional
	Revision int64 `json:"revision,omitempty"`

	// publishedGeneration is the last generation that the operator has published. It is lower than
	// metadata.generation while the latest spec is rejected or is waiting to be published.
	// +optional
	PublishedGeneration int64 `json:"publishedGeneration,omitempty"`

	// rollout is the progress of the latest published version, if that sets spec.rollout.
	// +optional
	Rollout *RolloutStatus `json:"rollout,omitempty"`

	// refusedUndo is the generation that `causewayctl rollout undo` has asked to go back to, if the
	// operator refuses that. The condition Accepted says why.
	// +optional
	RefusedUndo int64 `json:"refusedUndo,omitempty"`

	// refusedPromotion is set while spec.active asks for a change that the operator has refused. To try
	// again, run `causewayctl promote`, or raise spec.active.promotion.
	// +optional
	RefusedPromotion *RefusedPromotion `json:"refusedPromotion,omitempty"`

	// active is the progress of the last promotion, if spec.active is in force.
	// +optional
	Active *ActiveStatus `json:"active,omitempty"`

	// failback has the release numbers, if spec.failback is set.
	// +optional
	Failback *FailbackStatus `json:"failback,omitempty"`

	// history lists the stored versions, newest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=11
	History []PolicyVersion `json:"history,omitempty"`
}

// RolloutStatus is how far a change of a policy has come.
type RolloutStatus struct {
	// phase is Progressing, Paused, Completed or RolledBack. Progressing with the reason
	// AwaitsCoordinator means that no wave has begun.
	Phase string `json:"phase"`

	// generation is the version that is being rolled out.
	Generation int64 `json:"generation"`

	// from is the generation that is in effect in the clusters that the rollout has not reached, and to
	// which a rollback returns. It is 0 if there is none.
	// +optional
	From int64 `json:"from"`

	// wave is the current wave, counted from 1. It is 0 before the first wave begins.
	Wave int32 `json:"wave"`

	// waves is the number of waves.
	Waves int32 `json:"waves"`

	// updated is the number of clusters that have confirmed that they use the new version. It is 0
	// after a rollback.
	Updated int32 `json:"updated"`

	// total is the number of clusters.
	Total int32 `json:"total"`

	// reason is the cause of the phase, in one word.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Reason string `json:"reason,omitempty"`

	// message explains the reason.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// PolicyVersion is one stored version of a policy.
type PolicyVersion struct {
	// generation is the object's generation at which this version began.
	Generation int64 `json:"generation"`

	// publishedAt is when this cluster first showed the version as the newest.
	// +optional
	PublishedAt *metav1.Time `json:"publishedAt,omitempty"`

	// inForce marks the version in effect in this cluster.
	// +optional
	InForce bool `json:"inForce,omitempty"`

	// targets are the version's targets. A selector appears as "label=value", and the whole
	// namespace as "*".
	// +listType=atomic
	Targets []string `json:"targets"`

	// regions is the version's order of regions.
	// +listType=atomic
	Regions []string `json:"regions"`

	// onPartition is the version's onPartition. It shows Demote if the version does not set that field,
	// even if a service inherits another value.
	// +optional
	OnPartition string `json:"onPartition,omitempty"`

	// maxRecordAge is the version's maxRecordAge.
	// +optional
	// +kubebuilder:validation:Type=string
	MaxRecordAge *metav1.Duration `json:"maxRecordAge,omitempty"`

	// rules describes the version's other rules as text.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Rules string `json:"rules,omitempty"`
}

// Condition types of a RoutingPolicy.
const (
	// ConditionAccepted: the spec makes sense in this federation, its author has authority,
	// and no older or narrower policy stands against it.
	// True: Accepted. False: UnknownRegion, UnknownCluster, ClusterNotReady, NotPromoted, Conflict,
	// Forbidden, Invalid, NotWithdrawn. Unknown: Pending.
	ConditionAccepted = "Accepted"

	// ConditionPublished: the newest spec is in the policy store.
	// True: Published. False: StoreUnreachable, NotAccepted, NotConfigured. Unknown: Pending.
	ConditionPublished = "Published"

	// ConditionResolvedRefs: all targets exist here, and some cluster stands in each place that
	// the residency names. A warning: the policy is published all the same.
	// True: ResolvedRefs. False: TargetNotFound, UnknownPlace.
	ConditionResolvedRefs = "ResolvedRefs"
)

// Reasons of RoutingPolicy conditions.
const (
	// ReasonAccepted: the policy is in force, or will be once it is published.
	ReasonAccepted = "Accepted"
	// ReasonUnknownRegion: a region, or a cluster of a rollout's waves, is no member's; the
	// message lists the known regions. The condition Published says whether the rest is in force.
	ReasonUnknownRegion = "UnknownRegion"
	// ReasonConflict: an older policy that is equally narrow, named in the message, gives a
	// setting of this one another value; or narrower ones override all its settings for all its services.
	// Its residency binds all the same.
	ReasonConflict = "Conflict"
	// ReasonForbidden: this cluster may not author policies: spec.authority.authors of its
	// MeshFederation, or the rights of its user in the policy store, do not name it.
	ReasonForbidden = "Forbidden"
	// ReasonNotWithdrawn: the object has been deleted and holds on, because this cluster has
	// lost the right to author. It stays until that is given back.
	ReasonNotWithdrawn = "NotWithdrawn"
	// ReasonInvalid: the store or the engine refused the policy, or an annotation cannot
	// be meant; the message says why.
	ReasonInvalid = "Invalid"
	// ReasonPublished: the newest spec is in the policy store.
	ReasonPublished = "Published"
	// ReasonStoreUnreachable: the policy store did not take it; it is tried again.
	ReasonStoreUnreachable = "StoreUnreachable"
	// ReasonNotAccepted: Accepted says why it was not published.
	ReasonNotAccepted = "NotAccepted"
	// ReasonResolvedRefs: all targets exist, and all places of the residency.
	ReasonResolvedRefs = "ResolvedRefs"
	// ReasonTargetNotFound: a ServiceImport named in the message does not exist here.
	ReasonTargetNotFound = "TargetNotFound"
)

// ReasonNotInForce is that of a RoutingPolicy that is Ready although it is not accepted: it waits for the same change
// in an author, or more specific policies decide all its targets. Its residency rule and its fence, if any, are in force.
const ReasonNotInForce = "NotInForce"
