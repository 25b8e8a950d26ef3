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
	// regions is the order of preference, best first, without repeats. The client's own region gets no
	// special treatment. Regions that are not listed are tried last, unless unlisted is Never. A
	// region without a member gets no calls, and gives Accepted=False, reason UnknownRegion. Default: the
	// client's cluster, then its region, then the region with the lowest round-trip time.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a == b))",message="each region may stand only once in regions"
	Regions []RegionName `json:"regions,omitempty"`

	// regionWeights splits new connections between regions by weight, instead of an order. On HTTP and
	// gRPC ports, it splits requests. Regions that are not listed are treated like those with weight 0,
	// unless unlisted is Never.
	// +optional
	// +listType=map
	// +listMapKey=region
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	RegionWeights []RegionWeight `json:"regionWeights,omitempty"`

	// clusters is an order of preference by cluster, instead of regions. Clusters that are not listed
	// are tried last, unless unlisted is Never. A name that no member has gets no calls, and gives
	// Accepted=False, reason UnknownCluster.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a == b))",message="each cluster may stand only once in clusters"
	Clusters []ClusterName `json:"clusters,omitempty"`

	// clusterWeights splits new connections between clusters by weight, instead of an order. On HTTP
	// and gRPC ports, it splits requests. Clusters that are not listed are treated like those with
	// weight 0, unless unlisted is Never.
	// +optional
	// +listType=map
	// +listMapKey=cluster
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	ClusterWeights []ClusterWeight `json:"clusterWeights,omitempty"`

	// unlisted is what becomes of the clusters that the order or the weights do not name. Last, the
	// default, tries them last. With Never, they get no calls, even if all listed ones are lost.
	// +optional
	Unlisted UnlistedPlaces `json:"unlisted,omitempty"`

	// callers gives some calling clusters their own order or weights, in at most 8 entries. A calling
	// cluster uses the first entry that matches it. A cluster that matches none uses this policy's
	// order or weights outside this list, or else the default order. It inherits no order from a
	// broader policy.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Callers []CallerOrder `json:"callers,omitempty"`

	// onPartition is how a calling cluster treats a cluster that it cannot reach directly, because the
	// link, the gateways or the whole cluster are down. A failed control plane alone does not count.
	//
	// Demote, the default, tries that cluster last. Keep leaves it in its place in the order, although
	// gateways still avoid connections that they know to be down. Withdraw sends it no calls, not even
	// through a third cluster, so calls fail at once if no other cluster is left. WithdrawWithQuorum
	// acts like Demote, and like Withdraw once more than half of the other clusters cannot reach that
	// cluster. In a federation of two clusters, it equals Withdraw.
	// +optional
	OnPartition PartitionPolicy `json:"onPartition,omitempty"`

	// maxRecordAge is the maximum age of a cluster's health records, 10s to 168h. A cluster renews them
	// about every second, so they age while its operators or its links are down. A cluster with older
	// records gets no calls from other clusters, even if it is the last one. Its own clients keep
	// calling it. Default: no limit.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('168h')",message="maxRecordAge must lie between 10s and 168h"
	MaxRecordAge *metav1.Duration `json:"maxRecordAge,omitempty"`

	// silenceTimeout is how long open TCP connections and requests survive on a link that has gone
	// silent, 100ms to 10m. Unless retried elsewhere, they can continue if the link returns in time, and
	// are reset otherwise. New calls go to another cluster, and if there is none, wait this long for the
	// link, up to 20s. Default: 10s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('100ms') && duration(self) <= duration('10m')",message="silenceTimeout must lie between 100ms and 10m"
	SilenceTimeout *metav1.Duration `json:"silenceTimeout,omitempty"`

	// maxAddedLatency is the longest acceptable round-trip time from the calling cluster to another
	// region, 1ms to 10s. A region whose round-trip time has not been measured counts as within the
	// limit. Default: no limit.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('10s')",message="maxAddedLatency must lie between 1ms and 10s"
	MaxAddedLatency *metav1.Duration `json:"maxAddedLatency,omitempty"`

	// beyondLatency is how regions beyond maxAddedLatency are treated. Shed, the default, sends them no
	// calls, so clients are refused if no nearer cluster can serve them. Serve keeps those regions as a
	// last resort.
	// +optional
	BeyondLatency BeyondLatency `json:"beyondLatency,omitempty"`

	// spill sets when and how fast traffic leaves a cluster that is losing endpoints, and
	// returns.
	// +optional
	Spill *Spill `json:"spill,omitempty"`

	// degraded is what happens when a cluster or pod answers, but serves clearly worse than another.
	// MoveOnFailure, the default, acts on failures and missed objectives. On a plain TCP port, or a
	// port that has writes or gRPC calls, failures count against a cluster only if at least half of the
	// connections, the reads or the writes fail. Move also acts on fewer failures, slow answers and
	// unexpected statuses. Report only reports the problem, although gateways still avoid a cluster or
	// pod that refuses connections. With the mode Advise or Manual, calls stay in a degraded cluster as
	// with Report, but gateways still avoid degraded pods. With ClientIP affinity and no http.session,
	// slow or failed answers move no calls to another cluster.
	// +optional
	Degraded DegradedAction `json:"degraded,omitempty"`

	// failureCodes are further HTTP statuses that count as failures, and so can move traffic: at most 32
	// different ones, each from 400 to 599. Every 5xx status except 501 and 505 counts already. An
	// unlisted 429 does not count against a cluster, because it may be a quota.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	FailureCodes []HTTPStatusCode `json:"failureCodes,omitempty"`

	// connectionDrain is how long open connections stay with a cluster that no longer gets new ones, 1s
	// to 24h. Gateways then close each connection in a pause between requests, and at the latest after
	// 2.5 times this period. With Never, gateways close no connection to move it to another cluster,
	// even after a recovery. Default: the gateways' --connection-drain.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self == 'Never' || self.matches('^([0-9]+([.][0-9]+)?(s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="connectionDrain must be Never, or lie between 1s and 24h"
	ConnectionDrain string `json:"connectionDrain,omitempty"`

	// mode selects whether partial failures move traffic. Automatic, the default, moves traffic away
	// from clusters that have too few ready pods or are degraded (see spill and degraded). Manual does
	// neither. Advise does neither, but reports the moves that unready pods, a failed health check or a
	// bad link would cause. In every mode, calls leave a cluster that has no ready pod or cannot be
	// reached, and return by themselves. To prevent the return, set failback.mode to Manual.
	// +optional
	Mode RoutingMode `json:"mode,omitempty"`

	// residency restricts which clusters may call and serve the services. It uses the location that an
	// author cluster has signed for each cluster, unless spec.authority.locations of the MeshFederation
	// has an entry for that cluster. A cluster without a location fails every rule on regions or
	// jurisdictions.
	// +optional
	Residency *Residency `json:"residency,omitempty"`

	// objectives are the services' availability and latency objectives. They give each service an error
	// budget. While clients spend that budget too fast, rollouts begin no further wave, and drills of
	// the service are refused or aborted. The objectives also affect when a cluster counts as degraded.
	// +optional
	Objectives *Objectives `json:"objectives,omitempty"`

	// priority decides when the calling cluster refuses calls after a failover, if no cluster has spare
	// capacity. Low is refused above 100% of the capacity, Normal, the default, above 125%, and High
	// never. This needs the annotation federation.causeway.dev/endpoint-connections on the exports.
	// Under a bandwidth limit, bulk transfers of High, Normal and Low share in the ratio 16:4:1.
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

	// weight is the region's relative share. With 0, the region gets only the traffic that the regions
	// with a weight cannot take.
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
	// threshold is the share of its endpoints that a cluster needs to have ready to keep all its
	// traffic, 1% to 100%. Below it, the mode Automatic moves a proportional part elsewhere. Clusters
	// of one region that the calling cluster prefers equally are counted together. Default 50%.
	// +optional
	Threshold Percentage `json:"threshold,omitempty"`

	// floor is the share of ready endpoints below which a cluster gets no new connections while another
	// can take them, 1% to 100%. It needs the mode Automatic. Default: no floor.
	// +optional
	Floor Percentage `json:"floor,omitempty"`

	// ramp is how long a gradual move of all traffic takes, such as a failback, 1s to 1h. Traffic
	// leaves a lost cluster at once. Default 10s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h')",message="ramp must lie between 1s and 1h"
	Ramp *metav1.Duration `json:"ramp,omitempty"`

	// dwell is how long a recovered cluster must stay healthy before traffic starts to return, 1s to
	// 1h. The time doubles whenever traffic has to leave again soon after a return, up to 32 times this
	// value. Default 5s.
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

	// deniedJurisdictions are jurisdictions that may not call or serve the services. A cluster whose
	// location has no jurisdiction is denied too.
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
	// availability is the share of calls that must succeed, from 90% to 99.999%. A call is a request on
	// an HTTP or gRPC port, and a connection or UDP flow on any other port.
	// +optional
	// +kubebuilder:validation:MaxLength=7
	// +kubebuilder:validation:XValidation:rule="self.matches('^9[0-9]([.][0-9]{1,3})?%$')",message="availability must be written in percent from 90% to 99.999%, such as 99.9%"
	Availability string `json:"availability,omitempty"`

	// latencyP99 is the objective for the p99 latency, 1ms to 1m. With degraded: MoveOnFailure, the
	// default, an answer that takes longer counts as a failure when gateways compare clusters. In the
	// mode Automatic, calls can therefore move to a faster cluster.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1m')",message="latencyP99 must lie between 1ms and 1m"
	LatencyP99 *metav1.Duration `json:"latencyP99,omitempty"`

	// latencyOf is the time that latencyP99 limits in error budgets, and that rollout.maxLatency limits.
	// Connection, the default, is the time until a pod accepts the call. Response is the time until an
	// HTTP or gRPC response begins. With Response, late responses can also fail a drill. A degraded
	// cluster's slow answers can count in both cases.
	// +optional
	LatencyOf LatencyKind `json:"latencyOf,omitempty"`
}

// LatencyKind is what a latency objective times.
//
// +kubebuilder:validation:Enum=Connection;Response
type LatencyKind string

// LatencyOfResponse times a request until its response begins.
const LatencyOfResponse LatencyKind = "Response"
