package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RoutingRules are what is asked for services. RoutingPolicies and the defaults of a
// MeshFederation have the same.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.regions) && has(self.regionWeights))",message="set either regions, an order, or regionWeights, a split, and not both"
// +kubebuilder:validation:XValidation:rule="!has(self.beyondLatency) || has(self.maxAddedLatency)",message="beyondLatency needs maxAddedLatency: say from which round trip on it holds"
type RoutingRules struct {
	// regions is the order of preference, first is best, 1 to 16 different ones. A
	// consumer's own region has no privilege beyond its place in the list. Regions
	// that are not listed are tried last. A region that no member has gives
	// Accepted=False, reason UnknownRegion. Unset, the default: the own cluster, the own
	// region, then the nearest by measured round trip.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a == b))",message="each region may stand only once in regions"
	Regions []RegionName `json:"regions,omitempty"`

	// regionWeights, in place of regions, split new connections between 1 to 16 regions.
	// Regions that are not listed are tried last.
	// +optional
	// +listType=map
	// +listMapKey=region
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	RegionWeights []RegionWeight `json:"regionWeights,omitempty"`

	// onPartition is what becomes of a cluster whose data path is dead, as seen from the
	// cluster whose clients call: the link to it, its gateways or the whole cluster are
	// down. A dead control plane alone is no reason: its endpoints stay as they were.
	//
	// Demote, the default, tries it last. Keep leaves it in its place; gateways still go
	// round tunnels that they find dead themselves. Withdraw takes it out, even if it is
	// the last one: calls fail at once instead of being tried. WithdrawWithQuorum takes
	// it out once more than half of the clusters beside it find it dead, and demotes it
	// until then; in a federation of two clusters that is Withdraw.
	// +optional
	// +kubebuilder:default=Demote
	OnPartition PartitionPolicy `json:"onPartition,omitempty"`

	// maxRecordAge is how old a cluster's word on its endpoints may be, 10s to 168h, for
	// it to be called. Owners renew their word about every second; it ages while nobody
	// hears them, as when their operators or the links to them are down. A cluster whose
	// word is older is taken out, even if it is the last one. Unset, the default, is no
	// bound: what was said last counts until its owner says otherwise.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="maxRecordAge must lie between 10s and 168h"
	MaxRecordAge *metav1.Duration `json:"maxRecordAge,omitempty"`

	// maxAddedLatency is the longest round trip from the consumer to a region, 1ms to 10s,
	// at which the region is a target. Unset, the default, is no bound.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('10s')",message="maxAddedLatency must lie between 1ms and 10s"
	MaxAddedLatency *metav1.Duration `json:"maxAddedLatency,omitempty"`

	// beyondLatency is what becomes of regions beyond maxAddedLatency. Shed, the default,
	// takes them out: callers are refused rather than served late. Serve keeps them as a last
	// resort.
	// +optional
	BeyondLatency BeyondLatency `json:"beyondLatency,omitempty"`

	// spill says when, and how fast, traffic leaves a cluster that can no longer take all of
	// it, and comes back.
	// +optional
	Spill *Spill `json:"spill,omitempty"`

	// mode says who moves traffic. Automatic, the default, follows the rules. Advise only
	// tells what Automatic would do. Manual moves it by drains and changed policies alone.
	// Residency, withdrawn exports and what gateways find dead themselves hold in all three.
	// +optional
	Mode RoutingMode `json:"mode,omitempty"`

	// residency is where the services' bytes may go.
	// +optional
	Residency *Residency `json:"residency,omitempty"`

	// objectives are what the services' callers are promised. They are watched, and gate
	// rollouts and drills; they move no traffic.
	// +optional
	Objectives *Objectives `json:"objectives,omitempty"`

	// priority says who is served where nothing has headroom: High before Normal, the
	// default, before Low. Where gateways have a bound on their bandwidth, bulk transfers
	// share it as 16 to 4 to 1.
	// +optional
	Priority PriorityClass `json:"priority,omitempty"`

	// http sets the timeouts and retries of requests. It applies to the TCP ports whose
	// appProtocol is http, http2, h2c, grpc, grpc-web, kubernetes.io/h2c or kubernetes.io/ws,
	// in any letter case. It has no effect on other ports, on headless services, or on an
	// export that is marked Passthrough.
	// +optional
	HTTP *HTTPRules `json:"http,omitempty"`
}

// RegionWeight is a region's share of new connections, beside the others' weights.
type RegionWeight struct {
	// region that the weight is for.
	// +required
	Region RegionName `json:"region"`

	// weight, 0 to 1000. 0 takes nothing new as long as another region is there.
	// +required
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1000
	Weight int32 `json:"weight"`
}

// BeyondLatency is what becomes of regions beyond maxAddedLatency.
//
// +kubebuilder:validation:Enum=Shed;Serve
type BeyondLatency string

// RoutingMode says who moves traffic.
//
// +kubebuilder:validation:Enum=Automatic;Advise;Manual
type RoutingMode string

// PriorityClass is a class of services.
//
// +kubebuilder:validation:Enum=High;Normal;Low
type PriorityClass string

// Spill says when, and how fast, traffic leaves a cluster and comes back.
//
// +kubebuilder:validation:XValidation:rule="!has(self.floor) || double(self.floor.split('%')[0]) <= double((has(self.threshold) ? self.threshold : '50%').split('%')[0])",message="floor must not lie above threshold (50% by default): a cluster keeps less and less between the two"
type Spill struct {
	// threshold is the ready part of a cluster's endpoints that takes all of its traffic; with
	// less ready, the missing part moves on. From 1% to 100%. Default 50%.
	// +optional
	Threshold Percentage `json:"threshold,omitempty"`

	// floor is the ready part under which a cluster takes nothing new as long as another
	// takes it. Unset, the default, is no floor.
	// +optional
	Floor Percentage `json:"floor,omitempty"`

	// ramp is how long a voluntary move of all traffic takes, 1s to 1h. Default 10s.
	// What is lost moves at once.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h')",message="ramp must lie between 1s and 1h"
	Ramp *metav1.Duration `json:"ramp,omitempty"`

	// dwell is how long a reason to move back must have stood before that begins, 1s to 1h.
	// Default 5s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h')",message="dwell must lie between 1s and 1h"
	Dwell *metav1.Duration `json:"dwell,omitempty"`
}

// Percentage is a part from 1% to 100%, with at most one decimal, such as 70% or 2.5%.
//
// +kubebuilder:validation:MaxLength=6
// +kubebuilder:validation:XValidation:rule="self.matches('^([1-9]|[1-9][0-9])([.][0-9])?%$|^100%$')",message="a part must be written in percent from 1% to 100% with at most one decimal, such as 70%"
type Percentage string

// Residency is a set of places, fail closed: a cluster whose place the federation's
// authority has not attested (spec.authority.locations of the MeshFederation) is in none
// of them. It binds every service that the policy reaches, whichever policy decides there,
// takes effect at once, past a rollout's waves, and no rollback loosens it.
//
// +kubebuilder:validation:XValidation:rule="has(self.allowedRegions) || has(self.deniedRegions) || has(self.allowedJurisdictions) || has(self.deniedJurisdictions) || has(self.maxPolicyAge)",message="a residency must allow or deny a region or jurisdiction, or set maxPolicyAge: remove it if there is nothing to ask"
type Residency struct {
	// allowedRegions are the only ones that the bytes may go to or come from, at most 16.
	// Unset: all.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	AllowedRegions []RegionName `json:"allowedRegions,omitempty"`

	// deniedRegions are regions that they may not go to or come from, at most 16.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	DeniedRegions []RegionName `json:"deniedRegions,omitempty"`

	// allowedJurisdictions are as allowedRegions, for example ["EU"].
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	AllowedJurisdictions []JurisdictionName `json:"allowedJurisdictions,omitempty"`

	// deniedJurisdictions are as deniedRegions.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	DeniedJurisdictions []JurisdictionName `json:"deniedJurisdictions,omitempty"`

	// maxPolicyAge is for how long a cluster that has lost the policy store goes on serving
	// and calling the services, 1m to 168h: it may not have heard of a tightening. Unset, the
	// default, is no bound.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1m') && duration(self) <= duration('168h')",message="maxPolicyAge must lie between 1m and 168h"
	MaxPolicyAge *metav1.Duration `json:"maxPolicyAge,omitempty"`
}

// JurisdictionName is a legal space, for example EU: 1 to 63 characters, as
// spec.authority.locations writes it.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=63
type JurisdictionName string

// Objectives are promises to a service's callers.
type Objectives struct {
	// availability is the part of connections that are served, from 90% to 99.999%, with at
	// most three decimals, such as 99.9%.
	// +optional
	// +kubebuilder:validation:MaxLength=7
	// +kubebuilder:validation:XValidation:rule="self.matches('^9[0-9]([.][0-9]{1,3})?%$')",message="availability must be written in percent from 90% to 99.999%, such as 99.9%"
	Availability string `json:"availability,omitempty"`

	// latencyP99 bounds how long a connection takes to be accepted for 99 of 100, 1ms to 1m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1m')",message="latencyP99 must lie between 1ms and 1m"
	LatencyP99 *metav1.Duration `json:"latencyP99,omitempty"`
}
