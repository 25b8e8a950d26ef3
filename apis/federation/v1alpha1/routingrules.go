package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RoutingRules are what is asked for services. RoutingPolicies and the defaults of a
// MeshFederation have the same.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.regions) && has(self.regionWeights))",message="set either regions, an order, or regionWeights, a split, and not both"
// +kubebuilder:validation:XValidation:rule="!(has(self.clusters) || has(self.clusterWeights)) || [has(self.regions), has(self.regionWeights), has(self.clusters), has(self.clusterWeights)].exists_one(set, set)",message="set only one of regions, regionWeights, clusters and clusterWeights"
// +kubebuilder:validation:XValidation:rule="!has(self.beyondLatency) || has(self.maxAddedLatency)",message="beyondLatency needs maxAddedLatency: set the round-trip time beyond which it applies"
// +kubebuilder:validation:XValidation:rule="!has(self.unlisted) || has(self.regions) || has(self.regionWeights) || has(self.clusters) || has(self.clusterWeights) || has(self.callers)",message="unlisted needs a list: set regions, regionWeights, clusters, clusterWeights or callers"
type RoutingRules struct {
	// regions is the order of preference, best first, without repeats. The client's own region
	// gets no special treatment, and unlisted regions are tried last. A region without a
	// member gives Accepted=False, reason UnknownRegion. Default: the client's cluster, its
	// region, then the lowest round-trip time.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a == b))",message="each region may stand only once in regions"
	Regions []RegionName `json:"regions,omitempty"`

	// regionWeights splits new connections between regions by weight, instead of an order.
	// Unlisted regions are tried last.
	// +optional
	// +listType=map
	// +listMapKey=region
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	RegionWeights []RegionWeight `json:"regionWeights,omitempty"`

	// clusters is an order of preference by cluster, instead of regions. Unlisted clusters are
	// tried last. A name that no member has gives Accepted=False, reason UnknownCluster.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a == b))",message="each cluster may stand only once in clusters"
	Clusters []ClusterName `json:"clusters,omitempty"`

	// clusterWeights splits new connections between clusters by weight, instead of an order.
	// Unlisted clusters are tried last.
	// +optional
	// +listType=map
	// +listMapKey=cluster
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	ClusterWeights []ClusterWeight `json:"clusterWeights,omitempty"`

	// unlisted is what becomes of the clusters that the order or the weights do not name. Last,
	// the default, tries them last. Never sends them no call, even if all listed ones are lost.
	// +optional
	Unlisted UnlistedPlaces `json:"unlisted,omitempty"`

	// callers give some calling clusters their own order or weights, in at most 8 entries. The
	// first entry that matches counts. Other callers follow the top level.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Callers []CallerOrder `json:"callers,omitempty"`

	// onPartition is how a calling cluster treats a cluster that it cannot reach, because the
	// link, the gateways or the whole cluster are down. A failed control plane alone does not
	// count.
	//
	// Demote, the default, tries the cluster last. Keep leaves it in its place, although
	// gateways still avoid dead tunnels. Withdraw removes it even if it is the last one, so
	// that calls fail at once. WithdrawWithQuorum demotes it, and removes it once more than
	// half of the other clusters cannot reach it; with two clusters that equals Withdraw.
	// +optional
	OnPartition PartitionPolicy `json:"onPartition,omitempty"`

	// maxRecordAge is the maximum age of a cluster's health records, 10s to 168h. A cluster
	// renews them about every second, so they age only while its operators or its links are
	// down. A cluster with older records is removed, even if it is the last one. Default: no
	// limit.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="maxRecordAge must lie between 10s and 168h"
	MaxRecordAge *metav1.Duration `json:"maxRecordAge,omitempty"`

	// silenceTimeout is how long open connections and requests outlive a link that has gone silent,
	// 100ms to 10m. They go on if it comes back in time, and are reset otherwise. New connections
	// go elsewhere at once. Default: 10s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('100ms') && duration(self) <= duration('10m')",message="silenceTimeout must lie between 100ms and 10m"
	SilenceTimeout *metav1.Duration `json:"silenceTimeout,omitempty"`

	// maxAddedLatency is the longest acceptable round-trip time from the calling cluster to a
	// region, 1ms to 10s. Default: no limit.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('10s')",message="maxAddedLatency must lie between 1ms and 10s"
	MaxAddedLatency *metav1.Duration `json:"maxAddedLatency,omitempty"`

	// beyondLatency is how regions beyond maxAddedLatency are treated. Shed, the default,
	// removes them, so clients are refused rather than served slowly. Serve keeps them as a
	// last resort.
	// +optional
	BeyondLatency BeyondLatency `json:"beyondLatency,omitempty"`

	// spill sets when and how fast traffic leaves a cluster that is losing endpoints, and
	// returns.
	// +optional
	Spill *Spill `json:"spill,omitempty"`

	// degraded is what happens when a cluster or pod answers, but serves clearly worse than another.
	// MoveOnFailure, the default, moves traffic only if failures rise; writes, gRPC calls and TCP
	// connections leave a cluster only if half of them fail. Move also acts on fewer failures,
	// slowness and unusual statuses. Report only shows the evidence. Between clusters,
	// the modes Advise and Manual imply Report.
	// +optional
	Degraded DegradedAction `json:"degraded,omitempty"`

	// failureCodes are further HTTP statuses that count as failures, and so move traffic: at most
	// 32 different ones, each from 400 to 599. Without it, a 429 never moves traffic between
	// clusters, because it may be a quota.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	FailureCodes []HTTPStatusCode `json:"failureCodes,omitempty"`

	// connectionDrain is how long open connections stay with a cluster that no longer gets new
	// ones, 1s to 24h. With Never, gateways close none to move it, even after a recovery. Default:
	// the gateways' --connection-drain.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self == 'Never' || self.matches('^([0-9]+([.][0-9]+)?(s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="connectionDrain must be Never, or lie between 1s and 24h"
	ConnectionDrain string `json:"connectionDrain,omitempty"`

	// mode selects whether partial failures move traffic. Automatic, the default, spills and
	// leaves degraded clusters. Manual does neither, and Advise reports what Automatic would do.
	// In every mode, calls leave a cluster that has no ready pod or cannot be reached, and
	// return by themselves. To prevent the return, set failback.
	// +optional
	Mode RoutingMode `json:"mode,omitempty"`

	// residency restricts which clusters may call and serve the services, by their entries in
	// spec.authority.locations of the MeshFederation. A tighter rule skips rollout waves and
	// is never rolled back.
	// +optional
	Residency *Residency `json:"residency,omitempty"`

	// objectives are the services' availability and latency objectives. They gate rollouts and
	// drills, and tighten the thresholds at which a cluster counts as degraded.
	// +optional
	Objectives *Objectives `json:"objectives,omitempty"`

	// priority decides which services are refused first when no cluster has spare capacity:
	// Low, then Normal, the default. Under a bandwidth limit, bulk transfers of High, Normal
	// and Low share in the ratio 16:4:1.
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
	// region is the region's name.
	// +required
	Region RegionName `json:"region"`

	// weight is the region's relative share. With 0, the region gets new connections only if
	// no other is available.
	// +required
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1000
	Weight int32 `json:"weight"`
}

// BeyondLatency is what becomes of regions beyond maxAddedLatency.
//
// +kubebuilder:validation:Enum=Shed;Serve
type BeyondLatency string

// DegradedAction is what becomes of the traffic of a degraded cluster.
//
// +kubebuilder:validation:Enum=MoveOnFailure;Move;Report
type DegradedAction string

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
// +kubebuilder:validation:XValidation:rule="!has(self.floor) || double(self.floor.split('%')[0]) <= double((has(self.threshold) ? self.threshold : '50%').split('%')[0])",message="floor must not lie above threshold (50% by default)"
type Spill struct {
	// threshold is the share of ready endpoints that a cluster needs to keep all its traffic,
	// 1% to 100%. Below it, a proportional part of the traffic moves elsewhere. Default 50%.
	// +optional
	Threshold Percentage `json:"threshold,omitempty"`

	// floor is the share of ready endpoints below which a cluster gets no new connections
	// while another can take them, 1% to 100%. Default: no floor.
	// +optional
	Floor Percentage `json:"floor,omitempty"`

	// ramp is how long a gradual move of all traffic takes, such as a failback, 1s to 1h.
	// Default 10s. After a failure, traffic moves at once.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h')",message="ramp must lie between 1s and 1h"
	Ramp *metav1.Duration `json:"ramp,omitempty"`

	// dwell is how long a cluster must stay recovered before traffic starts to return, 1s to
	// 1h. Default 5s.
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
// +kubebuilder:validation:XValidation:rule="has(self.allowedRegions) || has(self.deniedRegions) || has(self.allowedJurisdictions) || has(self.deniedJurisdictions) || has(self.maxPolicyAge)",message="a residency must allow or deny a region or jurisdiction, or set maxPolicyAge: remove it if it has no rule"
type Residency struct {
	// allowedRegions are the only regions that may call or serve the services. Default: all.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	AllowedRegions []RegionName `json:"allowedRegions,omitempty"`

	// deniedRegions are regions that may not call or serve the services.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	DeniedRegions []RegionName `json:"deniedRegions,omitempty"`

	// allowedJurisdictions are the only jurisdictions that may call or serve the services, for
	// example ["EU"]. Default: all.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	AllowedJurisdictions []JurisdictionName `json:"allowedJurisdictions,omitempty"`

	// deniedJurisdictions are jurisdictions that may not call or serve the services.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	DeniedJurisdictions []JurisdictionName `json:"deniedJurisdictions,omitempty"`

	// maxPolicyAge is how long a cluster that has lost the policy store, and may have missed a
	// tighter rule, keeps calling and serving the services, 1m to 168h. Default: no limit.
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
//
// +kubebuilder:validation:XValidation:rule="!has(self.latencyOf) || has(self.latencyP99)",message="latencyOf needs latencyP99"
type Objectives struct {
	// availability is the share of connections that must be served, from 90% to 99.999%.
	// +optional
	// +kubebuilder:validation:MaxLength=7
	// +kubebuilder:validation:XValidation:rule="self.matches('^9[0-9]([.][0-9]{1,3})?%$')",message="availability must be written in percent from 90% to 99.999%, such as 99.9%"
	Availability string `json:"availability,omitempty"`

	// latencyP99 is the limit on the p99 latency, 1ms to 1m. Later answers are reported, and move
	// calls to a cluster that is faster.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1m')",message="latencyP99 must lie between 1ms and 1m"
	LatencyP99 *metav1.Duration `json:"latencyP99,omitempty"`

	// latencyOf is what error budgets, rollout gates and drills time. Connection, the default, ends
	// when a pod accepts. Response ends when an HTTP or gRPC response begins.
	// +optional
	LatencyOf LatencyKind `json:"latencyOf,omitempty"`
}

// LatencyKind is what a latency objective times.
//
// +kubebuilder:validation:Enum=Connection;Response
type LatencyKind string

// LatencyOfResponse times a request until its response begins.
const LatencyOfResponse LatencyKind = "Response"
