package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Drain moves new connections away from a region or cluster, for all services or for one, or from a
// zone. Create it in an author, which is a cluster that may change the federation. Once active, it
// applies in all clusters. The drained place remains a last resort, and calls to the pods of a
// headless service do not move.
//
// `causewayctl drain` previews and creates it, and `causewayctl undrain` ends it. Unless spec.force
// is set, the operator refuses a Drain that would leave a service with no other cluster. It normally
// also refuses moving calls from a working cluster to one known to fail.
//
// A Drain is immutable, so that it records who requested it and why. The operator deletes it a week
// after it expires, unless it was applied from a manifest.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="app.kubernetes.io/part-of=causeway"
// +kubebuilder:subresource:status
// +kubebuilder:title="schema 11"
// +kubebuilder:resource:scope=Cluster,categories=causeway
// +kubebuilder:printcolumn:name="Active",type=string,JSONPath=`.status.conditions[?(@.type=="Active")].status`
// +kubebuilder:printcolumn:name="Region",type=string,JSONPath=`.spec.region`
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.cluster`
// +kubebuilder:printcolumn:name="Service",type=string,JSONPath=`.spec.service.name`
// +kubebuilder:printcolumn:name="Ends",type=string,JSONPath=`.status.endsAt`
// +kubebuilder:printcolumn:name="By",type=string,JSONPath=`.spec.by`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Zone",type=string,JSONPath=`.spec.zone.name`
// +kubebuilder:printcolumn:name="Empty",type=string,JSONPath=`.status.conditions[?(@.type=="Empty")].status`
// +kubebuilder:printcolumn:name="Why",type=string,JSONPath=`.spec.why`,priority=1
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Active")].message`,priority=1
type Drain struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is drained, for how long, by whom and why.
	// +required
	Spec DrainSpec `json:"spec"`

	// status reports whether the drain is in effect.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status DrainStatus `json:"status,omitempty"`
}

// DrainList is a list of Drains.
//
// +kubebuilder:object:root=true
type DrainList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Drain `json:"items"`
}

// DrainSpec is what is drained.
//
// +kubebuilder:validation:XValidation:rule="has(self.zone) || has(self.region) != has(self.cluster)",message="a drain needs a region or a cluster, and not both"
// +kubebuilder:validation:XValidation:rule="!has(self.zone) || !has(self.region) && !has(self.cluster) && !has(self.service)",message="zone cannot be combined with region, cluster or service: zone.cluster restricts it to one member"
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="a drain cannot be changed: delete it (causewayctl undrain) and ask for another one"
// +kubebuilder:validation:XValidation:rule="!has(self.until) || !has(self.__for__)",message="a drain ends by for or by until, not both"
// +kubebuilder:validation:XValidation:rule="!has(self.from) || !has(self.until) || self.from < self.until && self.until - self.from <= duration('720h')",message="until must lie after from, by at most 720h"
// +kubebuilder:validation:XValidation:rule="!has(self.except) || !has(self.service)",message="except is for a drain of all services: leave out service"
// +kubebuilder:validation:XValidation:rule="!has(self.zone) || !(has(self.except) || has(self.ramp) || has(self.returnRamp) || has(self.closeAfter))",message="a zone is taken out of use as a whole: leave out except, ramp, returnRamp and closeAfter"
type DrainSpec struct {
	// region is the region whose clusters are drained.
	// +optional
	Region RegionName `json:"region,omitempty"`

	// cluster is the member that is drained.
	// +optional
	Cluster ClusterName `json:"cluster,omitempty"`

	// zone is the zone whose gateways and pods are drained.
	// +optional
	Zone *DrainedZone `json:"zone,omitempty"`

	// service restricts the drain to one service. Default: all services.
	// +optional
	Service *DrainedService `json:"service,omitempty"`

	// except lists up to 64 services that are not drained. A listed service still moves if its policy
	// keeps it near a service that is drained.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Except *[]DrainedService `json:"except,omitempty"`

	// ramp is how long it takes until all new connections go elsewhere, 1s to 1h. Default: each
	// policy's spill.ramp.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h')",message="ramp must lie between 1s and 1h"
	Ramp *metav1.Duration `json:"ramp,omitempty"`

	// returnRamp is how long traffic takes to return after the drain, 1s to 1h. Default: each policy's
	// spill.ramp.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h')",message="returnRamp must lie between 1s and 1h"
	ReturnRamp *metav1.Duration `json:"returnRamp,omitempty"`

	// closeAfter is how long open connections stay once new ones go elsewhere, 1s to 24h. Gateways then
	// close each connection in a pause between requests, and at the latest after 2.5 times this period.
	// The connectionDrain of a service's policy applies instead if it is shorter, or if it is Never.
	// Default: the policy's connectionDrain, or else the gateways' --connection-drain.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="closeAfter must lie between 1s and 24h"
	CloseAfter *metav1.Duration `json:"closeAfter,omitempty"`

	// from is when the drain begins, on this cluster's clock. Until then, the condition Safe says
	// whether the operator would refuse the drain on the evidence so far. Default: when the Drain is
	// created.
	// +optional
	From *metav1.Time `json:"from,omitempty"`

	// until is when the drain ends, at most 720h after it begins. Use it in Git: a Drain
	// that is applied after that time does nothing.
	// +optional
	Until *metav1.Time `json:"until,omitempty"`

	// for is how long the drain lasts from its beginning, 1m to 720h. Without this field and until, the
	// drain lasts until it is deleted. If the cluster that created it is down, each other member ends it
	// at most this long after first seeing it.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1m') && duration(self) <= duration('720h')",message="for must lie between 1m and 720h"
	For *metav1.Duration `json:"for,omitempty"`

	// by says who created the drain. `causewayctl drain` fills in your Kubernetes user name. In a
	// manifest, leave the default, "manifest", or write "manifest:" and any text, which is not
	// verified. The API server refuses any other value that is not the name of the user who creates the
	// Drain.
	// +optional
	// +kubebuilder:default=manifest
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	By string `json:"by"`

	// why is the reason for the drain, as free text.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Why string `json:"why,omitempty"`

	// force skips the preflight checks, and drains even if calls would move to a cluster that is known
	// to fail. It also allows draining a service's last cluster, which then keeps getting that
	// service's calls as a last resort.
	// +optional
	Force bool `json:"force,omitempty"`
}

// DrainedZone names a zone.
type DrainedZone struct {
	// name is the value of the nodes' label topology.kubernetes.io/zone.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`

	// cluster restricts the drain to one member. Default: all members that have the zone.
	// +optional
	Cluster ClusterName `json:"cluster,omitempty"`
}

// DrainedService names a service.
type DrainedService struct {
	// namespace is the service's namespace.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace"`

	// name is the service's name.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
}

// DrainStatus is what became of a drain.
type DrainStatus struct {
	// observedGeneration is the generation that the conditions describe.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// endsAt is when the drain expires, on this cluster's clock. It is unset without spec.for and spec.until.
	// +optional
	EndsAt *metav1.Time `json:"endsAt,omitempty"`

	// endedAt is when the drain was withdrawn because it expired or another author ended it.
	// +optional
	EndedAt *metav1.Time `json:"endedAt,omitempty"`

	// conditions holds the conditions Active, Ready, Safe and Empty.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ConditionActive, of a Drain: it holds in the federation.
// True: Draining, NotWithdrawn, Copy. False: Scheduled, Ended, Homeless, DestinationFails, UnknownPlace, Forbidden, StoreUnreachable, Invalid, Pending.
// Unknown: Pending.
const ConditionActive = "Active"

// Reasons of the condition Active of a Drain.
const (
	// ReasonDraining: every member that hears of it sends its new connections elsewhere.
	ReasonDraining = "Draining"
	// ReasonScheduled means that spec.from has not come yet.
	ReasonScheduled = "Scheduled"
	// ReasonCopy means that this cluster is no author, and that an author has published an equal policy or drain.
	ReasonCopy = "Copy"
	// ReasonEnded: its time is over.
	ReasonEnded = "Ended"
	// ReasonHomeless: it would leave the services that the message names without a home, and
	// holds nowhere. Create it again with force if that is meant.
	ReasonHomeless = "Homeless"
	// ReasonUnknownPlace: no member is called so, or has that region. Of a RoutingPolicy: no cluster
	// of spec.authority.locations stands where its residency says.
	ReasonUnknownPlace = "UnknownPlace"
)

// ConditionSafe, of a Drain: the clusters that get its calls serve them. It does not count for Ready.
// True: Proved. False: CallersFareWorse, or the reason for which the drain is or would be refused. Unknown: Unproved.
const ConditionSafe = "Safe"

// ConditionEmpty, of an active Drain: no share, recent call or connection is left at its place. It does not count for Ready.
// True: NothingLeft. False: TrafficLeft, CannotLeave. Unknown: Unanswered.
const ConditionEmpty = "Empty"

// Reasons of the conditions Safe and Empty.
const (
	// ReasonDestinationFails means that a check or real calls have failed in a cluster that would gain calls.
	ReasonDestinationFails = "DestinationFails"
	ReasonProved           = "Proved"
	ReasonUnproved         = "Unproved"
	ReasonCallersFareWorse = "CallersFareWorse"
	ReasonNothingLeft      = "NothingLeft"
	ReasonTrafficLeft      = "TrafficLeft"
	ReasonUnanswered       = "Unanswered"
	// ReasonCannotLeave means that nothing is left but the pods of headless services, which no drain moves.
	ReasonCannotLeave = "CannotLeave"
)

// AnnotationEndedBy on a Drain is the user who deletes it, for the audit record. `causewayctl undrain` sets it.
const AnnotationEndedBy = "federation.causeway.dev/ended-by"
