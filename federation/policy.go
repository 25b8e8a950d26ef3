package federation

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"
)

// PolicyID names a policy by the cluster that authored it and the name it has there.
type PolicyID struct {
	Origin    ClusterName
	Namespace string
	Name      string
}

func (p PolicyID) String() string {
	return string(p.Origin) + ":" + p.Namespace + "/" + p.Name
}

// Policy is a RoutingPolicy as the policy store holds it: its newest version, and what it
// takes to fall back to earlier ones. Which version is in force in a cluster is said by
// federation/decide/rollout.
type Policy struct {
	ID PolicyID
	PolicyVersion
	// Observed is the newest generation of the origin's object, which asks the same as
	// the newest version.
	Observed int64
	// Order is the place in the global order; the lowest wins a conflict.
	Order uint64
	// Revision is the store's revision of the last change.
	Revision uint64
	// Rollout says how a change comes into force; nil is everywhere at once.
	Rollout *RolloutPlan
	// Undo is the generation of History that the author has gone back to by hand; 0 is
	// none. It ends with the next generation.
	Undo int64
	// Hold is set while the author wants no further wave to begin.
	Hold bool
	// History are the versions before the newest, newest first, at most
	// MaxPolicyHistory.
	History []PolicyVersion
	// Heir is the author that keeps a copy in force for an origin that has gone; empty for the origin's own value.
	Heir ClusterName `json:",omitempty"`
	// ActiveInstance is the InstanceID that the active cluster had when it was promoted; empty is unknown.
	ActiveInstance string `json:",omitempty"`
	// Release ends the holds that began under a lower number. It never falls, and is part of no version, so no rollout delays or undoes it.
	Release uint32 `json:",omitempty"`
}

// MaxPolicyHistory bounds the earlier versions that are kept of a policy.
const MaxPolicyHistory = 10

// ResidencyOf names an export where its residency binds beside those of policies. No
// RoutingPolicy can have that name, either.
func ResidencyOf(exporter ClusterName, svc ServiceName) PolicyID {
	return PolicyID{Origin: exporter, Namespace: svc.Namespace, Name: "ServiceExport/" + svc.Name}
}

// PolicyVersion is what a policy asked for at one time.
type PolicyVersion struct {
	// Generation is the origin object's metadata.generation when this was first asked, or higher if an earlier version has that number. It
	// tells versions apart, and is never compared between clusters.
	Generation int64
	// Scope says how the policy names its services. The narrower scope decides before the
	// wider one, and within a scope the lower Order.
	Scope PolicyScope
	// Targets are the services it speaks of in ScopeName, all in the policy's namespace.
	Targets []ServiceName
	// Labels are those that an export of a service of the policy's namespace must have, all
	// of them, in ScopeLabels.
	Labels map[string]string
	Rules
}

// DefaultsOf names the policy that a MeshFederation's defaults are published as. No
// RoutingPolicy can have that name, as it has capitals.
func DefaultsOf(origin ClusterName) PolicyID {
	return PolicyID{Origin: origin, Namespace: "causeway-system", Name: "MeshFederation"}
}

// PolicyScope is how a policy names its services, the narrowest first: it decides before the wider.
type PolicyScope uint8

// The scopes. The zero value is by name, as in values from before there were others.
const (
	ScopeName PolicyScope = iota
	ScopeLabels
	ScopeNamespace
	// ScopeFederation is a MeshFederation's defaults.
	ScopeFederation
	// ScopeUnknown is a newer version's that we cannot read. It decides nothing that
	// another policy does; what it asks of residency binds its whole namespace.
	ScopeUnknown
)

// Rules are what a policy asks of its targets. The zero value sets nothing; see Setting.
type Rules struct {
	// Regions is the order of preference, first is best. A consumer's own region
	// has no privilege beyond its place in the list. Empty: the nearest by measured
	// round trip, the own region first.
	Regions []Region `setting:"order"`
	// Weights splits new connections between regions in place of an order; regions
	// that it does not list come last. At most one of Regions and Weights is set.
	Weights []RegionWeight `setting:"order"`
	// Clusters and ClusterWeights are Regions and Weights by cluster. Active lets one cluster serve, and no
	// other; it binds whichever policy decides. Only one of these five is set.
	Clusters       []ClusterName   `json:",omitempty" setting:"order"`
	ClusterWeights []ClusterWeight `json:",omitempty" setting:"order"`
	Active         Active          `json:",omitzero" setting:"order"`
	// OnPartition says what becomes of a target whose data path is dead.
	OnPartition PartitionPolicy `setting:"onPartition"`
	// MaxRecordAge is how old a cluster's health record may be for it to stay a target;
	// 0 is no bound: an old record counts until its owner says otherwise.
	MaxRecordAge time.Duration `setting:"maxRecordAge"`
	// MaxAddedLatency is how long a round trip from the consumer to a region may be for
	// it to be a target; 0 is no bound. BeyondLatency says what becomes of those farther.
	MaxAddedLatency time.Duration `setting:"maxAddedLatency"`
	BeyondLatency   BeyondLatency `setting:"maxAddedLatency"`
	Spill           Spill
	Mode            Mode `setting:"mode"`
	// Residency is where the service's bytes may go. It binds whichever policy decides.
	Residency Residency `setting:"-"`
	// Objectives are what the service's callers are promised.
	Objectives Objectives
	CallSettings
	// Degraded says what becomes of the traffic of a degraded target; empty is DegradedMoveOnFailure.
	Degraded DegradedAction `json:",omitempty" setting:"degraded"`
	// Callers have other orders for some clusters; see Resolve. Unlisted is about what an order leaves out.
	Callers  []CallerOrder `json:",omitempty" setting:"order"`
	Unlisted Unlisted      `json:",omitempty" setting:"order"`
	// HoldAfter is how long a failure lasts before its cluster gets a Hold; 0 is automatic failback.
	HoldAfter time.Duration `json:",omitempty" setting:"failback"`
	// Near are the services that the targets stay near: clusters that call all of them in their own region come first. It is sorted.
	Near []ServiceName `json:",omitempty" setting:"near"`
	// Reset are the settings that take their defaults, whatever a broader policy says. It is sorted.
	Reset []Setting `json:",omitempty" setting:"-"`
}

// DegradedAction is what becomes of the traffic of a cluster that serves worse than another.
type DegradedAction string

// The choices of DegradedAction.
const (
	// DegradedMoveOnFailure sends it to a cluster that does better, once failures have risen. The default.
	DegradedMoveOnFailure DegradedAction = "MoveOnFailure"
	// DegradedMove does so for slowness and unusual statuses too.
	DegradedMove DegradedAction = "Move"
	// DegradedReport shows the evidence, and leaves the traffic where it is.
	DegradedReport DegradedAction = "Report"
)

// Moves says whether the action is written, and is one of the two that move traffic.
func (a DegradedAction) Moves() bool { return a == DegradedMove || a == DegradedMoveOnFailure }

// DefaultSilenceTimeout outlasts TCP's retransmissions after a pause of 5 s.
const DefaultSilenceTimeout = 10 * time.Second

// RegionWeight is a region's share of new connections, beside the others' weights.
type RegionWeight struct {
	Region Region
	Weight uint32
}

// BeyondLatency is what becomes of a region beyond MaxAddedLatency.
type BeyondLatency string

// The choices of BeyondLatency.
const (
	// BeyondShed takes it out: callers are refused rather than served late. The default.
	BeyondShed BeyondLatency = "Shed"
	// BeyondServe keeps it as a last resort.
	BeyondServe BeyondLatency = "Serve"
)

// Spill says when, and how fast, traffic leaves a target that can no longer take all of it,
// and comes back. Zero fields are the defaults of federation/decide/routing.
type Spill struct {
	// Threshold is the ready part of a target's endpoints, in thousandths, that takes all of
	// its traffic; with less ready it keeps the part ready/Threshold and the rest moves on.
	Threshold uint16 `setting:"spill.threshold"`
	// Floor is the ready part, in thousandths, under which it takes nothing new as long
	// as another target does.
	Floor uint16 `setting:"spill.floor"`
	// Ramp is how long a voluntary move of all traffic takes; Dwell is how long a reason
	// to move back must have stood before it begins. Hard loss waits for neither.
	Ramp  time.Duration `setting:"spill.ramp"`
	Dwell time.Duration `setting:"spill.dwell"`
}

// Mode says who moves traffic.
type Mode string

// The modes. Residency, withdrawal and gateways' own evidence of dead paths hold in all of them.
const (
	// ModeAutomatic moves it by the rules. The default.
	ModeAutomatic Mode = "Automatic"
	// ModeAdvise says what Automatic would do, and leaves traffic where it is.
	ModeAdvise Mode = "Advise"
	// ModeManual does not spill it, and keeps it at a degraded cluster. It still leaves a lost cluster, and returns.
	ModeManual Mode = "Manual"
)

// Residency is a set of places, fail closed: a cluster whose place is not attested is in
// none of them. Empty lists allow all and deny nothing.
type Residency struct {
	AllowedRegions, DeniedRegions             []Region
	AllowedJurisdictions, DeniedJurisdictions []Jurisdiction
	// MaxPolicyAge is how long a cluster that has lost the policy store goes on serving and
	// calling the service; 0 is no bound.
	MaxPolicyAge time.Duration
}

// Objectives are promises to a service's callers; zero is none.
type Objectives struct {
	// Availability is the part of connections that are served, in millionths.
	Availability uint32 `setting:"objectives.availability"`
	// LatencyP99 bounds how long acceptance takes for 99 of 100.
	LatencyP99 time.Duration `setting:"objectives.latencyP99"`
	// Responses has budgets, gates and drills time an HTTP request until its response begins.
	Responses bool `json:",omitempty" setting:"objectives.latencyP99"`
}

// Priority is a class of services.
type Priority string

// The classes, the first to be shed last.
const (
	PriorityHigh   Priority = "High"
	PriorityNormal Priority = "Normal" // the default
	PriorityLow    Priority = "Low"
)

// PartitionPolicy is what becomes of a target whose data path is dead: LinkDown,
// GatewayDown or ClusterDown, whatever its owner says.
type PartitionPolicy string

// The partition policies. None of them keeps a gateway from going round a tunnel that
// it finds dead itself.
const (
	// PartitionKeep leaves it in its place.
	PartitionKeep PartitionPolicy = "Keep"
	// PartitionDemote tries it last. The default: an empty PartitionPolicy is read so.
	PartitionDemote PartitionPolicy = "Demote"
	// PartitionWithdraw takes it out, be it the last one.
	PartitionWithdraw PartitionPolicy = "Withdraw"
	// PartitionWithdrawWithQuorum takes it out once more than half of the clusters beside
	// it find it dead, and tries it last until then.
	PartitionWithdrawWithQuorum PartitionPolicy = "WithdrawWithQuorum"
)

// Or is p, or the default.
func (p PartitionPolicy) Or() PartitionPolicy {
	if p == "" {
		return PartitionDemote
	}
	return p
}

// SameRules says whether two policies, each taken alone, ask the same of a target, so that their authors are co-authors.
func (r Rules) SameRules(o Rules) bool {
	r.Degraded, o.Degraded = cmp.Or(r.Degraded, DegradedMoveOnFailure), cmp.Or(o.Degraded, DegradedMoveOnFailure)
	r.Reset, o.Reset = nil, nil
	return reflect.DeepEqual(r.canonical(), o.canonical())
}

// Identical says whether replacing the rules by the others changes nothing, whatever broader policies set.
func (r Rules) Identical(o Rules) bool { return r.SameRules(o) && r.setsSame(&o) }

// canonical has defaults in the place of empty words, and nil in the place of empty lists.
func (r Rules) canonical() Rules {
	r.OnPartition = r.OnPartition.Or()
	r.BeyondLatency = cmp.Or(r.BeyondLatency, BeyondShed)
	r.Mode, r.Priority = cmp.Or(r.Mode, ModeAutomatic), cmp.Or(r.Priority, PriorityNormal)
	r.FailureCodes = slices.Compact(slices.Sorted(slices.Values(r.FailureCodes)))
	r.Regions, r.Weights = orNil(r.Regions), orNil(r.Weights)
	r.Clusters, r.ClusterWeights = orNil(r.Clusters), orNil(r.ClusterWeights)
	r.Callers, r.Unlisted = orNil(r.Callers), cmp.Or(r.Unlisted, UnlistedLast)
	r.HTTP, r.Near = r.HTTP.Canonical(), orNil(r.Near)
	r.Residency.AllowedRegions, r.Residency.DeniedRegions = orNil(r.Residency.AllowedRegions), orNil(r.Residency.DeniedRegions)
	r.Residency.AllowedJurisdictions, r.Residency.DeniedJurisdictions = orNil(r.Residency.AllowedJurisdictions), orNil(r.Residency.DeniedJurisdictions)
	return r
}

func orNil[T any](s []T) []T {
	if len(s) == 0 {
		return nil
	}
	return s
}

// Same says whether two versions ask the same of the same targets.
func (v PolicyVersion) Same(o PolicyVersion) bool {
	return slices.Equal(v.Targets, o.Targets) && v.Scope == o.Scope && maps.Equal(v.Labels, o.Labels) && v.Identical(o.Rules)
}

// RolloutPlan is how a change of a policy comes into force: in waves, each watched for a
// while before the next begins.
type RolloutPlan struct {
	// Waves come one after the other, at most MaxWaves. Clusters that none of them names
	// are one more, the last.
	Waves []Wave
	// Bake is how long a wave is watched before the next begins; at least 0.
	Bake time.Duration
	// MaxErrors is the part of the streams to the policy's targets that may fail in the
	// clusters that have the new version, while it is rolled out; not Known is no gate.
	MaxErrors Measure
	// MaxLatency is how long a connection to a target may take to be accepted, p99, in
	// the clusters that have the new version; 0 is no gate.
	MaxLatency time.Duration
}

// MaxWaves bounds the waves of one plan.
const MaxWaves = 16

// Wave names clusters, by region or by name.
type Wave struct {
	Regions  []Region
	Clusters []ClusterName
}

// Has says whether a wave names a cluster.
func (w Wave) Has(m Member) bool {
	return slices.Contains(w.Clusters, m.Name) || slices.Contains(w.Regions, m.Region)
}

// Rollout is how far a change of a policy has come. One coordinator at a time writes it.
type Rollout struct {
	Policy PolicyID
	// Order is the policy's. It tells the policy from a later one of the same name, whose
	// generations begin anew; 0, in records from before the field, is any.
	Order uint64
	// To is the generation that is being brought into force, From the one that holds
	// where it has not come yet; 0 is none: there the policy does not hold yet.
	To, From int64
	Phase    RolloutPhase
	// Wave counts from 0: the clusters of it and of those before have To. It may be as
	// high as the number of planned waves: the clusters that none of them names.
	Wave int
	// Reason says in one CamelCase word why the phase is what it is, Message in a
	// sentence.
	Reason, Message string
	// Warning is the latest one about a wave's destinations. Message repeats it when a wave begins or the last one ends.
	Warning string
	// Coordinator is the cluster that wrote it.
	Coordinator ClusterName
	// Revision is the store's revision of the last change.
	Revision uint64
}

// RolloutPhase is how a rollout stands.
type RolloutPhase string

// The phases. Completed and RolledBack are final for one generation.
const (
	RolloutProgressing RolloutPhase = "Progressing"
	RolloutPaused      RolloutPhase = "Paused"
	RolloutCompleted   RolloutPhase = "Completed"
	RolloutRolledBack  RolloutPhase = "RolledBack"
)

// Presence is a cluster's sign of life in the policy store. It goes with its lease.
type Presence struct {
	Cluster ClusterName
	// Applied is the store's revision that the cluster's route table stands for.
	Applied uint64
	// Calls is what became lately of its clients' calls to services whose policies are
	// being rolled out or drilled, at most MaxPresenceCalls: of more, those that fare worst.
	Calls []ServiceCalls
	// Drills are what its gateways measure in drills, at most MaxDrillReadings.
	Drills []DrillReading
	// DrillScopes say how much it has to measure in each run under way, at most MaxDrillReadings.
	DrillScopes []DrillScope `json:",omitempty"`
	// Obstacles are the faults that its gateways or its operator cannot make, Faults how they fare
	// with those of the runs under way; at most MaxFaultReports each. Clusters from before the fields have none.
	Obstacles []FaultObstacle
	Faults    []FaultStatus
	// Refusals are the policies that it has read and does not follow, one each, at most
	// MaxRefusals. Clusters from before the field have none.
	Refusals []Refusal
	// IgnoredRemovals are the clusters whose removal it has read and does not follow, at most MaxRefusals.
	IgnoredRemovals []ClusterName
	// Authors and Locations are digests of the authors and of the members' locations that the cluster goes by.
	// Clusters from before the fields have none.
	Authors, Locations string
	// Unaccepted are its RoutingPolicies that have a mistake, at most MaxUnaccepted.
	Unaccepted []UnacceptedPolicy `json:",omitempty"`
	// Rates are those of its callers, for predictions.
	Rates CallRates `json:",omitzero"`
	// Moves is its part in planned moves and holds.
	Moves MoveReport `json:",omitzero"`
}

// Refusal is why a cluster does not follow a policy that it has read.
type Refusal struct {
	Policy PolicyID
	Reason RefusalReason
	// Message is a sentence of at most MaxRefusalText bytes.
	Message string
}

// RefusalReason is the kind of a Refusal.
type RefusalReason string

// The reasons of a Refusal.
const (
	// RefusedInvalid: its value, or that of its rollout, can't be believed or read there.
	RefusedInvalid RefusalReason = "Invalid"
	// RefusedNoAuthority: its author may not author there.
	RefusedNoAuthority RefusalReason = "NoAuthority"
	// RefusedConflict: others decide for all the services that it speaks of.
	RefusedConflict RefusalReason = "Conflict"
)

// Bounds of the refusals in one Presence.
const (
	MaxRefusals    = 32
	MaxRefusalText = 256
)

// MaxPresenceCalls bounds the services of one Presence.
const MaxPresenceCalls = 64

// ServiceCalls is what became of one cluster's calls to one service lately.
type ServiceCalls struct {
	Service ServiceName
	// Errors is the part that nobody took or that broke, of the port that fared worst.
	Errors Measure
	// Latency is how long acceptance took, p99, at the slowest port and gateway; 0 is
	// unknown.
	Latency time.Duration
	// Burning says that the errors that the service's objectives allow are used up so fast that
	// no rollout should add a risk.
	Burning bool
	// LoneFailure says that the error rate comes from a single failed call.
	LoneFailure bool `json:",omitempty"`
}
