package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FailoverDrill injects a fault into a region, cluster, zone, gateway, service, link or control
// plane for a limited time, and measures what clients notice. The gateways measure with probes,
// which are test connections or, for the faults Error and Hang and for a Delay of single services,
// test requests. Apply the drill in an author, which is a cluster that may change the federation.
// The same name and spec in several clusters is one drill.
//
// Without spec.schedule, it runs when it is created and when its spec changes. With spec.schedule,
// it runs at the scheduled times instead. `causewayctl drill run` starts a run in either case. The
// fault ends by itself, even if every operator fails.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="app.kubernetes.io/part-of=causeway"
// +kubebuilder:subresource:status
// +kubebuilder:title="schema 11"
// +kubebuilder:resource:scope=Cluster,shortName=drill,categories=causeway
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.reason`
// +kubebuilder:printcolumn:name="Recovery",type=string,JSONPath=`.status.recovery`
// +kubebuilder:printcolumn:name="Failed",type=integer,JSONPath=`.status.failed`
// +kubebuilder:printcolumn:name="Connections",type=integer,JSONPath=`.status.connections`
// +kubebuilder:printcolumn:name="Next run",type=string,JSONPath=`.status.nextRun`
// +kubebuilder:printcolumn:name="Schedule",type=string,JSONPath=`.spec.schedule`,priority=1
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.message`,priority=1
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type FailoverDrill struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the fault, the objectives and the guards.
	// +required
	Spec FailoverDrillSpec `json:"spec"`

	// status is the result of the last run.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status FailoverDrillStatus `json:"status,omitempty"`
}

// FailoverDrillList is a list of FailoverDrills.
//
// +kubebuilder:object:root=true
type FailoverDrillList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []FailoverDrill `json:"items"`
}

// FailoverDrillSpec is what is rehearsed.
//
// +kubebuilder:validation:XValidation:rule="!has(self.target.controlPlane) || self.fault.type in ['BlackHole', 'Refuse']",message="target.controlPlane needs the fault type BlackHole or Refuse"
// +kubebuilder:validation:XValidation:rule="self.fault.type != 'ExpiredCertificate' || !has(self.target.gateway) && !has(self.target.link) && !has(self.target.service)",message="ExpiredCertificate applies only to a whole region or cluster"
// +kubebuilder:validation:XValidation:rule="!has(self.target.except) || self.fault.type != 'ExpiredCertificate'",message="ExpiredCertificate spares no service: leave out target.except"
type FailoverDrillSpec struct {
	// target is what fails. An unknown target is refused with reason UnknownTarget.
	// +required
	Target DrillTarget `json:"target"`

	// fault is how the target fails. Default: BlackHole.
	// +optional
	// +kubebuilder:default={type: BlackHole}
	Fault DrillFault `json:"fault,omitempty"`

	// duration is how long the fault lasts, 5s to 10m. Default 20s.
	// +optional
	// +kubebuilder:default="20s"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('5s') && duration(self) <= duration('10m')",message="duration must lie between 5s and 10m"
	Duration *metav1.Duration `json:"duration,omitempty"`

	// schedule repeats the drill. It has five cron fields, in UTC, such as "0 10 * * 1", or is
	// @hourly, @daily, @weekly or @monthly. Default: no repetition.
	// +optional
	// +kubebuilder:validation:MaxLength=100
	// +kubebuilder:validation:XValidation:rule="self == '' || self.matches('^[^ ]+( [^ ]+){4}$') || self in ['@hourly', '@daily', '@weekly', '@monthly']",message="schedule must have five fields: minute, hour, day of month, month, day of week; or be @hourly, @daily, @weekly or @monthly"
	Schedule string `json:"schedule,omitempty"`

	// objectives are the results that the drill needs in order to pass.
	// +optional
	// +kubebuilder:default={maxErrorRate: "0%"}
	Objectives DrillObjectives `json:"objectives,omitempty"`

	// guards are limits that refuse or abort the drill. A run with checksOnly ignores them.
	// +optional
	// +kubebuilder:default={maxErrorRate: "25%", blastRadius: 50, maxConcurrent: 1}
	Guards DrillGuards `json:"guards,omitempty"`

	// force runs the drill even if the pre-flight check predicts a service without a healthy cluster or
	// without its active cluster, too little capacity or a missed objective, or finds a cluster that is
	// awaiting a manual failback. It also injects the fault if a standby fails a check beforehand. The
	// guards and the objectives still apply.
	// +optional
	Force bool `json:"force,omitempty"`

	// dryRun stops after the pre-flight check: the phase is Simulated if that check passes, and
	// otherwise Refused. The drill injects no fault, and sends no probes or checks.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`

	// checks are requests that gateways send to up to 8 standbys, before the fault and during it. A
	// standby is a cluster that would take over a service from the target. A service without a check
	// gets its export's health check (if on a Service port) or, on an HTTP port, an empty request. A
	// drill of a gateway, zone or control plane, or with the fault Loss, Delay or Capacity, sends none
	// of these unless it has checks or checksOnly.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Checks []DrillCheck `json:"checks,omitempty"`

	// checksOnly sends the checks, and injects no fault.
	// +optional
	ChecksOnly bool `json:"checksOnly,omitempty"`

	// localCallers makes the service fail for the clients inside the target too, and measures them. It
	// needs target.service, and the fault BlackHole or Refuse.
	// +optional
	LocalCallers bool `json:"localCallers,omitempty"`
}

// DrillTarget is what fails: exactly one of region, cluster, zone and link.
//
// +kubebuilder:validation:XValidation:rule="[has(self.region), has(self.cluster), has(self.link), has(self.zone)].filter(x, x).size() == 1",message="target must name exactly one of region, cluster and link, or a zone"
// +kubebuilder:validation:XValidation:rule="!has(self.zone) || !has(self.controlPlane) && !has(self.service)",message="target.zone cannot be combined with controlPlane or service"
// +kubebuilder:validation:XValidation:rule="!has(self.gateway) || has(self.cluster)",message="target.gateway needs target.cluster"
// +kubebuilder:validation:XValidation:rule="!has(self.controlPlane) || !has(self.gateway) && !has(self.link) && !has(self.service)",message="target.controlPlane cannot be combined with gateway, link or service"
// +kubebuilder:validation:XValidation:rule="!has(self.service) || !has(self.gateway) && !has(self.link)",message="target.service cannot be combined with gateway or link"
// +kubebuilder:validation:XValidation:rule="!has(self.except) || !(has(self.gateway) || has(self.link) || has(self.zone) || has(self.controlPlane) || has(self.service))",message="target.except needs a whole region or cluster"
type DrillTarget struct {
	// region is the region whose clusters fail, as seen from all others.
	// +optional
	Region *RegionName `json:"region,omitempty"`

	// cluster is the cluster that fails.
	// +optional
	Cluster *ClusterName `json:"cluster,omitempty"`

	// gateway restricts the fault to one gateway replica of the cluster.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Gateway *string `json:"gateway,omitempty"`

	// zone is one zone of a cluster. Its gateways get the fault. Its pods keep running, but get calls
	// only as a last resort, unless the fault is Loss, Delay or Capacity.
	// +optional
	Zone *DrillZone `json:"zone,omitempty"`

	// link is one direction between two clusters. The fault affects both requests and responses in that
	// direction, so the drill measures the clients of both clusters. Refuse and Capacity affect both
	// directions.
	// +optional
	Link *DrillLink `json:"link,omitempty"`

	// controlPlane is what the leading operators of the region or cluster lose: PolicyStore, APIServer
	// or Gossip. A PolicyStore drill with a duration above 1m is refused. Traffic is measured and
	// should be unaffected.
	// +optional
	// +kubebuilder:validation:Enum=PolicyStore;APIServer;Gossip
	ControlPlane *string `json:"controlPlane,omitempty"`

	// service restricts the failure of a region or cluster to one service. The fault then affects new
	// calls, and cuts no open connection. Clients inside the target are not affected, unless
	// localCallers is set.
	// +optional
	Service *DrillService `json:"service,omitempty"`

	// except are the services of a region or cluster that do not fail, at most 64. Each of the others
	// fails as it would with target.service, and the links stay up.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Except *[]DrillService `json:"except,omitempty"`
}

// DrillZone names a zone of a cluster.
type DrillZone struct {
	// cluster is the member.
	Cluster ClusterName `json:"cluster"`

	// name is the value of the nodes' label topology.kubernetes.io/zone.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
}

// DrillLink is a direction.
//
// +kubebuilder:validation:XValidation:rule="self.from != self.to",message="link.from and link.to must be different clusters"
type DrillLink struct {
	// from is the cluster whose packets are affected.
	From ClusterName `json:"from"`

	// to is the cluster that those packets are sent to.
	To ClusterName `json:"to"`
}

// DrillService names a service.
type DrillService struct {
	// namespace is the service's namespace.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace"`

	// name is the service's name.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
}

// DrillFault is how the target fails.
//
// +kubebuilder:validation:XValidation:rule="has(self.percent) == (self.type in ['Loss', 'Capacity']) || self.type in ['Error', 'Hang']",message="fault.percent is required for Loss and Capacity, optional for Error and Hang, and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="has(self.delay) == (self.type == 'Delay')",message="fault.delay is required for Delay, and not allowed for other types"
// +kubebuilder:validation:XValidation:rule="!has(self.jitter) || self.type == 'Delay'",message="fault.jitter is allowed only for Delay"
type DrillFault struct {
	// type is the kind of fault. BlackHole, the default, drops packets as a cut link does. Refuse resets
	// connections and refuses new ones. Loss drops a share of the TCP segments. For single services,
	// these three instead fail attempts to reach them. Delay delays what the target sends to other
	// clusters. Capacity accepts only a share of new connections and requests. ExpiredCertificate makes
	// other clusters treat the target's gateway certificates as expired. With Error, the target's
	// gateways fail calls from other clusters in place of the pods: HTTP requests get 500, gRPC calls
	// get UNAVAILABLE, and new TCP connections are reset. With Hang, they accept such calls and never
	// answer. Error and Hang need a region or cluster as the target, and are measured on requests.
	// +optional
	// +kubebuilder:default=BlackHole
	// +kubebuilder:validation:Enum=BlackHole;Refuse;Loss;Delay;Capacity;ExpiredCertificate;Error;Hang
	Type string `json:"type,omitempty"`

	// percent is the share that Loss drops (above 0), that Capacity still accepts (below 100),
	// or of the calls that Error and Hang affect (above 0; default 100).
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	Percent *int32 `json:"percent,omitempty"`

	// delay is what Delay adds to each round trip, 1ms to 10s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('10s')",message="delay must lie between 1ms and 10s"
	Delay *metav1.Duration `json:"delay,omitempty"`

	// jitter is the maximum random addition to delay, up to 10s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) <= duration('10s')",message="jitter must be 10s at most"
	Jitter *metav1.Duration `json:"jitter,omitempty"`
}

// DrillObjectives are what a drill must show.
type DrillObjectives struct {
	// recoveryTime is the limit on status.readings[].steadyUS, the time from the start of the fault
	// until the drill's probes succeed steadily. It is 1ms to 10m. Default: traffic must recover before
	// the fault ends, except that a drill with the fault Loss, Delay or Capacity can pass without a
	// recovery.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('10m')",message="recoveryTime must lie between 1ms and 10m"
	RecoveryTime *metav1.Duration `json:"recoveryTime,omitempty"`

	// maxErrorRate is the share of the drill's probes that may fail, such as "0.5%". It applies to
	// each calling cluster and service port, and includes failures during the failback. Default 0%.
	// With Error and Hang it must be above 0%, or the drill is refused unless force is set.
	// +optional
	// +kubebuilder:default="0%"
	// +kubebuilder:validation:MaxLength=6
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')",message="maxErrorRate must be written in percent from 0% to 100% with at most one decimal, such as 0.5%"
	MaxErrorRate string `json:"maxErrorRate,omitempty"`

	// latency is the limit on the p99 duration of the drill's probes after recovery, 1ms to 1m. That
	// is the time to open a connection or, if the probes are requests, to get a response. A probe that
	// takes longer counts as slow, and can delay the recovery. Default: no limit on the p99, and a probe
	// is slow after 1s.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(ms|s|m))+$`
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1m')",message="latency must lie between 1ms and 1m"
	Latency *metav1.Duration `json:"latency,omitempty"`
}

// DrillGuards end a drill, or keep it from beginning. Whatever they say, it ends when
// something fails that no drill has broken, and when callers somewhere use up the error
// budget of a service too fast.
type DrillGuards struct {
	// maxErrorRate is the share of failures, over 10 s, above which the drill is aborted. It applies
	// to each calling cluster and affected service, for real clients' calls and for the drill's
	// probes. Each TCP connection or HTTP request that the fault cuts counts as one failure. Default
	// 25%.
	// +optional
	// +kubebuilder:default="25%"
	// +kubebuilder:validation:MaxLength=6
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]|[1-9][0-9])([.][0-9])?%$|^100%$')",message="maxErrorRate must be written in percent from 0% to 100% with at most one decimal, such as 0.5%"
	MaxErrorRate string `json:"maxErrorRate,omitempty"`

	// blastRadius is the percentage of the federation's clusters that drills may make fail at once. This
	// drill's clusters count in full even if only one service or their control plane fails. blastRadius
	// does not limit a drill of a gateway, zone or link. Default 50.
	// +optional
	// +kubebuilder:default=50
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	BlastRadius int32 `json:"blastRadius,omitempty"`

	// maxConcurrent is how many drills may run in the federation at once, including this one. The
	// lowest value among this drill and the running ones applies. A run that would exceed it is normally
	// refused. Default 1.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=4
	MaxConcurrent int32 `json:"maxConcurrent,omitempty"`

	// quietHours are daily periods, in UTC, in which the drill does not start. A run that is due in
	// such a period is refused, not postponed.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	QuietHours []DrillQuietHours `json:"quietHours,omitempty"`
}

// DrillQuietHours go from one time of day to another, past midnight if that is not later.
type DrillQuietHours struct {
	// from is the start of the period, as HH:MM.
	// +kubebuilder:validation:Pattern=`^([01][0-9]|2[0-3]):[0-5][0-9]$`
	// +kubebuilder:validation:MaxLength=5
	From string `json:"from"`

	// to is the end of the period, as HH:MM. If it is not later than from, the period spans
	// midnight.
	// +kubebuilder:validation:Pattern=`^([01][0-9]|2[0-3]):[0-5][0-9]$`
	// +kubebuilder:validation:MaxLength=5
	To string `json:"to"`
}

// FailoverDrillStatus is what came of the last run.
type FailoverDrillStatus struct {
	// observedGeneration is the generation that the conditions describe.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions are Ready, Accepted, Published and Passed. Ready repeats Accepted; Passed has the
	// result of the run.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// run is the ID of the run that this status describes.
	// +optional
	Run string `json:"run,omitempty"`

	// wanted is the ID of the most recently requested run.
	// +optional
	Wanted string `json:"wanted,omitempty"`

	// rehearsed is the target, fault, duration and objectives of the run; the spec may have
	// changed since. It is not validated, because another version may have written it.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	// +kubebuilder:pruning:PreserveUnknownFields
	Rehearsed *DrillRehearsal `json:"rehearsed,omitempty"`

	// endedRun is the ID of the last requested run that has ended.
	// +optional
	EndedRun string `json:"endedRun,omitempty"`

	// heardRun is the last value of the drill-run annotation that requested a run.
	// +optional
	HeardRun string `json:"heardRun,omitempty"`

	// askedTime is when the operator saw the spec or the drill-run annotation change. The operator
	// skips a run that it cannot write to the policy store within five minutes of this time, or of the
	// run's scheduled time if that is later.
	// +optional
	AskedTime *metav1.Time `json:"askedTime,omitempty"`

	// askedRun is the value of the drill-run annotation at askedTime.
	// +optional
	AskedRun string `json:"askedRun,omitempty"`

	// phase is Baseline, Injected or Restoring while the run is under way, then Passed,
	// Failed, Aborted, Refused or Simulated.
	// +optional
	Phase string `json:"phase,omitempty"`

	// reason is the cause of the phase, in one word.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Reason string `json:"reason,omitempty"`

	// message explains the reason.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`

	// startTime is when the run started, on the coordinator's clock.
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`

	// coordinator is the cluster that coordinated the run.
	// +optional
	Coordinator string `json:"coordinator,omitempty"`

	// scheduledFor is the last scheduled time at which a run became due.
	// +optional
	ScheduledFor *metav1.Time `json:"scheduledFor,omitempty"`

	// nextRun is the next time of the schedule.
	// +optional
	NextRun *metav1.Time `json:"nextRun,omitempty"`

	// means are the methods that injected the fault: SocketFilter or MinTTL (the kernel drops
	// segments), HeldBytes (the process stops reading), or InProcess (the process resets,
	// refuses, delays or answers calls).
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Means []string `json:"means,omitempty"`

	// recovery is the longest recovery time of all calling clusters and service ports, or a text such as
	// "not recovered: eu-west". It is unset if a measurement is missing, or if the fault did not take effect.
	// +optional
	Recovery string `json:"recovery,omitempty"`

	// missedObjectives names the objectives that a failed run has missed: recoveryTime, maxErrorRate or
	// latency.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	MissedObjectives []string `json:"missedObjectives,omitempty"`

	// connections is the number of probes that started during the fault, in all calling clusters.
	// +optional
	Connections int64 `json:"connections,omitempty"`

	// failed is the number of probes that failed during the fault or the failback, in all calling
	// clusters. If no fault has started, it counts the probes that have failed so far.
	// +optional
	Failed int64 `json:"failed,omitempty"`

	// readings are the measurements for each calling cluster and TCP service port. A cluster reports
	// its worst 32 ports. The list has at most 8 entries during a run and 64 after it, and keeps those
	// that miss an objective in preference to others. Fields that end in US are in microseconds, and
	// unset if the event did not occur. detectedUS, decidedUS, activeUS, firstSuccessUS and steadyUS
	// count from the start of the fault, and are those of the calling cluster's slowest gateway.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Readings []DrillReading `json:"readings,omitempty"`

	// loads are the peak loads of the clusters that took over.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Loads []DrillLoad `json:"loads,omitempty"`

	// history lists earlier runs, newest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	History []DrillResult `json:"history,omitempty"`
}

// DrillRehearsal is what was rehearsed in a run; its fields are as in spec.
type DrillRehearsal struct {
	Target       DrillTarget     `json:"target"`
	Fault        DrillFault      `json:"fault"`
	Duration     metav1.Duration `json:"duration"`
	Objectives   DrillObjectives `json:"objectives"`
	ChecksOnly   bool            `json:"checksOnly,omitempty"`
	LocalCallers bool            `json:"localCallers,omitempty"`
}

// DrillReading is what one cluster's clients have seen of one service. Times are in
// microseconds since the fault was there; one that is missing has not happened.
type DrillReading struct {
	// client is the calling cluster.
	Client string `json:"client"`

	// service is the service port, as "namespace/name:port".
	Service string `json:"service"`

	// from is the cluster that accepted most of one gateway's probes before the fault.
	// +optional
	From string `json:"from,omitempty"`

	// to is the cluster that accepted most of one gateway's probes in the fault's last second, or until
	// then its latest probe.
	// +optional
	To string `json:"to,omitempty"`

	// standbyFailed is true if a standby failed a check from the calling cluster, or answered that
	// cluster's real calls clearly worse than they were answered without the fault.
	// +optional
	StandbyFailed bool `json:"standbyFailed,omitempty"`

	// detectedUS is when the calling gateways first noticed the fault, for example by finding the `from`
	// cluster unreachable.
	// +optional
	DetectedUS int64 `json:"detectedUS,omitempty"`

	// decidedUS is when the calling gateways considered the `from` cluster down, or moved all calls off
	// its degraded pods.
	// +optional
	DecidedUS int64 `json:"decidedUS,omitempty"`

	// activeUS is when the route table from the operator stopped preferring the cluster in from.
	// +optional
	ActiveUS int64 `json:"activeUS,omitempty"`

	// firstSuccessUS is when a probe that started during the fault first succeeded.
	// +optional
	FirstSuccessUS int64 `json:"firstSuccessUS,omitempty"`

	// steadyUS is the recovery time: the start of the first full second in which the probes succeeded
	// at their first attempt and were not slow. If the probes are requests, or single services fail,
	// one probe in that second may be an exception.
	// +optional
	SteadyUS int64 `json:"steadyUS,omitempty"`

	// stallUS is the duration of the slowest probe during the fault, minus the median duration after
	// recovery. A failed probe counts as lasting until a later one succeeded.
	// +optional
	StallUS int64 `json:"stallUS,omitempty"`

	// connections is the number of probes that started during the fault.
	Connections int64 `json:"connections"`

	// failed is the number of probes that started during the fault and failed. Until the fault starts,
	// it counts the probes that have failed so far.
	Failed int64 `json:"failed"`

	// slow is the number of probes during the fault that succeeded, but took longer than
	// objectives.latency, or than 1 s if that is not set.
	Slow int64 `json:"slow"`

	// latencyUS is the slowest gateway's p99 duration of successful probes from the recovery to the
	// fault's end. With Loss, Delay or Capacity and no recovery, it covers the whole fault.
	// +optional
	LatencyUS int64 `json:"latencyUS,omitempty"`

	// failbackUS is the time from the end of the fault until the probes again succeeded at the clusters
	// that had served them before it.
	// +optional
	FailbackUS int64 `json:"failbackUS,omitempty"`

	// failbackFailed is the number of probes that started after the fault had ended, and failed.
	FailbackFailed int64 `json:"failbackFailed"`

	// before is a histogram of the durations of successful probes before the fault, with buckets up to
	// 1, 2, 4 … ms.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Before []int64 `json:"before,omitempty"`

	// during is a histogram of the durations of successful probes during the fault, with buckets up to
	// 1, 2, 4 … ms.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	During []int64 `json:"during,omitempty"`

	// answers are what real callers have got before, during and after the fault.
	// +optional
	// +listType=atomic
	Answers []DrillAnswers `json:"answers,omitempty"`

	// checks has results for up to 8 standbys.
	// +optional
	// +listType=atomic
	Checks []DrillCheckResult `json:"checks,omitempty"`
}

// DrillLoad is how full a cluster was at one service, at most.
type DrillLoad struct {
	// cluster is the cluster that took over.
	Cluster string `json:"cluster"`

	// service is the service port, as "namespace/name:port".
	Service string `json:"service"`

	// percent is the peak load as a percentage of the capacity. It is unset unless the cluster's export
	// states a capacity in the annotation federation.causeway.dev/endpoint-connections.
	// +optional
	Percent *int32 `json:"percent,omitempty"`
}

// DrillResult is the end of an earlier run.
type DrillResult struct {
	// run is the run's ID.
	Run string `json:"run"`

	// startTime is when the run started.
	StartTime metav1.Time `json:"startTime"`

	// phase is the run's final phase.
	Phase string `json:"phase"`

	// reason is the cause of that phase.
	Reason string `json:"reason"`

	// recoveryUS is the recovery time in microseconds.
	// +optional
	RecoveryUS int64 `json:"recoveryUS,omitempty"`

	// notRecovered names the calling clusters whose traffic did not recover. recoveryUS is then
	// unset.
	// +optional
	NotRecovered string `json:"notRecovered,omitempty"`

	// connections is the number of probes that started during the fault.
	Connections int64 `json:"connections"`

	// failed is the run's final status.failed.
	Failed int64 `json:"failed"`
}

// Condition types of a FailoverDrill, beside Accepted and Published, which are as for a
// RoutingPolicy.
const (
	// ConditionPassed: the last run met its objectives.
	// True: ObjectivesMet. False: the run's own reason, see docs/reference/drills.md. Unknown: Pending
	// while it is under way, before the first, and when the spec has changed since; WouldBegin
	// after a dry run that found nothing.
	ConditionPassed = "Passed"

	// ReasonTooLate, of Accepted: the policy store was away for more than five minutes after the
	// run was asked for. It is left out.
	ReasonTooLate = "TooLate"
	// ReasonFaultUnavailable, of Passed: a gateway or an operator cannot inject the fault. The run is refused.
	ReasonFaultUnavailable = "FaultUnavailable"
)

// Annotations of a FailoverDrill.
const (
	// AnnotationDrillRun asks for another run each time that its value, at most 40 letters
	// and digits, changes. `causewayctl drill run` sets it.
	AnnotationDrillRun = GroupName + "/drill-run"
	// AnnotationDrillAbort names the run, of status.run, that is to end now. `causewayctl
	// drill abort` sets it.
	AnnotationDrillAbort = GroupName + "/drill-abort"
)
