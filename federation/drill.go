package federation

import (
	"slices"
	"time"
)

// Drill is a rehearsed failure as one cluster asks for it.
type Drill struct {
	// Origin is the cluster whose FailoverDrill it is, Name that object's.
	Origin ClusterName `json:"-"`
	Name   string      `json:"-"`
	// Revision is the store's revision of the last change.
	Revision uint64 `json:"-"`

	DrillSpec DrillSpec `json:"spec"`
	// Run names the run that is wanted; another value than the last run's begins one.
	// Clusters that ask the same of one name share its runs.
	Run string `json:"run"`
	// Ended is Run if its author knows that it has been, and the store does not; else empty.
	Ended string `json:"ended"`
	// Abort is the run that its author wants to end now; empty is none.
	Abort string `json:"abort"`
}

// DrillSpec is what is rehearsed and what it may cost.
type DrillSpec struct {
	Target     DrillTarget     `json:"target"`
	Fault      Fault           `json:"fault"`
	Duration   time.Duration   `json:"duration"` // of the fault
	Objectives DrillObjectives `json:"objectives"`
	Guards     DrillGuards     `json:"guards"`
	// Force begins though the pre-flight speaks against it; guards hold all the same.
	Force bool `json:"force"`
	// DryRun ends with the pre-flight.
	DryRun bool `json:"dryRun"`
	// Checks go to each standby, before the fault and during it.
	Checks []DrillCheck `json:"checks,omitempty"`
	// ChecksOnly sends them, and injects no fault. DryRun is set beside it.
	ChecksOnly bool `json:"checksOnly,omitempty"`
	// LocalCallers takes Target.Service from the callers inside the target too.
	LocalCallers bool `json:"localCallers,omitempty"`
}

// AtPods says whether the fault is one of the target's pods. The target's gateways inject it, and it is
// measured on requests.
func (s DrillSpec) AtPods() bool {
	return s.Fault.Kind.Brownout() || s.Fault.Kind == FaultDelay && s.Target.ByService()
}

// DrillTarget is what fails. Of Region, Cluster and From one is set.
type DrillTarget struct {
	Region Region `json:"region,omitempty"`
	// Cluster fails whole, or only its gateway replica Gateway, if that is set.
	Cluster ClusterName `json:"cluster,omitempty"`
	Gateway string      `json:"gateway,omitempty"`
	// Zone restricts the failure of Cluster to its gateways and pods there. Gateway is ZoneGateways then.
	Zone Zone `json:"zone,omitempty"`
	// From and To are a direction: nothing that From sends reaches To.
	From ClusterName `json:"from,omitempty"`
	To   ClusterName `json:"to,omitempty"`
	// ControlPlane is what the leading operators of a region or cluster lose; its traffic
	// is not touched then. Empty is nothing.
	ControlPlane ControlPlane `json:"controlPlane,omitempty"`
	// Service restricts a region's or cluster's failure to one service; the zero value
	// is none.
	Service ServiceName `json:"service"`
	// Except are the services that stay. The fault is then made for each of the others, as it is for Service.
	Except ServiceSet `json:"except,omitempty"`
}

// ByService says whether single services fail, and the links to the target do not.
func (t DrillTarget) ByService() bool { return t.Service != ServiceName{} || t.Except != "" }

// Covers says whether a service is among those that fail.
func (t DrillTarget) Covers(service ServiceName) bool {
	return t.Service == service || t.Service == ServiceName{} && !t.Except.Has(service)
}

// ZoneGateways is the Gateway of a target with a Zone. No replica has this name.
const ZoneGateways = "*"

// Gateways names the replicas of the member that a target of a gateway or zone hits.
func (t DrillTarget) Gateways(m Member) []string {
	if t.Zone != "" {
		return m.GatewaysIn(t.Zone)
	}
	return []string{t.Gateway}
}

// ControlPlane is a part of what an operator works with.
type ControlPlane string

// The parts that an operator can lose in a drill.
const (
	PartPolicyStore ControlPlane = "PolicyStore"
	PartAPIServer   ControlPlane = "APIServer"
	PartGossip      ControlPlane = "Gossip"
)

// FaultKind is how something fails.
type FaultKind string

// The kinds of faults.
const (
	// FaultRefuse resets what stands, and refuses what is new.
	FaultRefuse FaultKind = "Refuse"
	// FaultBlackHole lets everything vanish.
	FaultBlackHole FaultKind = "BlackHole"
	// FaultLoss lets Part of the segments vanish.
	FaultLoss FaultKind = "Loss"
	// FaultDelay lets what the target sends arrive later, by Delay and up to Jitter more.
	FaultDelay FaultKind = "Delay"
	// FaultCapacity takes only Part of the new connections.
	FaultCapacity FaultKind = "Capacity"
	// FaultExpired lets the certificates of the target's gateways count as run out.
	FaultExpired FaultKind = "ExpiredCertificate"
	// FaultError answers Part of the calls with an error, in the place of the target's pods.
	FaultError FaultKind = "Error"
	// FaultHang accepts Part of the calls in the place of the target's pods, and never answers them.
	FaultHang FaultKind = "Hang"
)

// Brownout says whether the target stays reachable and ready while its calls fail.
func (k FaultKind) Brownout() bool { return k == FaultError || k == FaultHang }

// Soft says whether what has the fault goes on serving, if worse.
func (k FaultKind) Soft() bool { return k == FaultLoss || k == FaultDelay || k == FaultCapacity }

// Fault is how the target of a drill fails.
type Fault struct {
	Kind FaultKind `json:"kind"`
	// Part is in thousandths: what Loss loses, what Capacity still takes, what Error and Hang affect.
	Part          uint16        `json:"part,omitempty"`
	Delay, Jitter time.Duration `json:",omitempty"`
}

// DrillObjectives are what a drill must show to be passed.
type DrillObjectives struct {
	// Recovery is the time until new connections go straight to where they are served; 0
	// is no objective.
	Recovery time.Duration `json:"recovery"`
	// Errors is the part of the new connections that may fail.
	Errors Measure `json:"errors"`
	// Latency is how long a new connection may take, p99, once the service is steady
	// again; 0 is no objective.
	Latency time.Duration `json:"latency"`
}

// DrillGuards keep a drill from doing harm.
type DrillGuards struct {
	// MaxErrors is the part of real clients' calls of the last 10 s that may fail in any
	// cluster before the drill is ended.
	MaxErrors Measure `json:"maxErrors"`
	// BlastRadius is how many of the federation's clusters may fail at once, in percent.
	BlastRadius int `json:"blastRadius"`
	// Concurrent is how many drills may be under way with this one.
	Concurrent int `json:"concurrent"`
	// Quiet are the times of day, UTC, in which none begins.
	Quiet []QuietHours `json:"quiet"`
}

// QuietHours go from From to To, in minutes after midnight; past midnight if To is not
// later.
type QuietHours struct {
	From int `json:"from"`
	To   int `json:"to"`
}

// Has says whether a minute of the day lies in them.
func (q QuietHours) Has(minute int) bool {
	if q.From < q.To {
		return q.From <= minute && minute < q.To
	}
	return minute >= q.From || minute < q.To
}

const (
	// MaxDrill bounds how long a fault may last.
	MaxDrill = 10 * time.Minute
	// MaxStoreDrill bounds how long operators may lose the policy store: nothing tells them
	// meanwhile that the drill has been ended.
	MaxStoreDrill = time.Minute
)

// DrillPhase is how far a run has come.
type DrillPhase string

// The phases. The first three come in this order, the others are ends.
const (
	DrillBaseline  DrillPhase = "Baseline"  // measured as it is without a fault
	DrillInjected  DrillPhase = "Injected"  // the fault is there
	DrillRestoring DrillPhase = "Restoring" // it is over; traffic goes back
	DrillPassed    DrillPhase = "Passed"
	DrillFailed    DrillPhase = "Failed"    // an objective was missed
	DrillAborted   DrillPhase = "Aborted"   // ended early
	DrillRefused   DrillPhase = "Refused"   // never began
	DrillSimulated DrillPhase = "Simulated" // a dry run
)

// Active says whether a run is under way.
func (p DrillPhase) Active() bool {
	return p == DrillBaseline || p == DrillInjected || p == DrillRestoring
}

// DrillRun is the last run of a drill. One coordinator at a time writes it.
type DrillRun struct {
	Name string `json:"-"`
	// Revision is the store's revision of the last change.
	Revision uint64 `json:"-"`

	Run string `json:"run"`
	// Owner is the cluster whose request it follows.
	Owner       ClusterName `json:"owner"`
	DrillSpec   DrillSpec   `json:"spec"`
	Coordinator ClusterName `json:"coordinator"`
	Phase       DrillPhase  `json:"phase"`
	// Reason says in one CamelCase word why the phase is what it is, Message in a
	// sentence.
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Beat grows while the coordinator lives. A fault lasts no longer than FaultTTL after
	// the last growth.
	Beat uint64 `json:"beat"`
	// Began is the coordinator's clock, for people.
	Began    time.Time      `json:"began"`
	Readings []DrillReading `json:"readings"`
	// Total sums up all readings, of which Readings may have only the worst. Read it through drill.Total.
	Total DrillTotal `json:"total,omitzero"`
	// Means are those by which gateways and operators have made the fault, by name.
	Means []FaultMeans `json:"means"`
	// Loads are the clusters that took over, and how full they were.
	Loads []DrillLoad `json:"loads"`
	// History are the ends of earlier runs, the newest first, at most MaxDrillHistory.
	History []DrillResult `json:"history"`
	// Proofs are the latest verdicts of this run and earlier ones, at most MaxDrillReadings.
	Proofs []DrillProof `json:"proofs,omitempty"`
	// Findings are the latest on each standby, of this run and earlier ones, at most MaxDrillReadings.
	Findings []Finding `json:"findings,omitempty"`
}

// FaultTTL is how long a fault outlives its coordinator's last word.
const FaultTTL = 5 * time.Second

const (
	// MaxDrillHistory bounds the results that are kept of a drill.
	MaxDrillHistory = 20
	// DrillBuckets is how many buckets a reading counts connections in.
	DrillBuckets = 16
	// MaxDrillPorts bounds the service ports that one cluster measures in a run. A run with more is refused before its fault.
	MaxDrillPorts = 1000
	// BasicDrillPorts bounds them without Order.AllPorts, and in release 0.10.
	BasicDrillPorts = 16
	// MaxGatewayReadings bounds the readings of all runs in one gateway's report, and MaxDrillOrderChecks the checks in one run's order.
	MaxGatewayReadings, MaxDrillOrderChecks = 2 * MaxDrillPorts, 2 * MaxDrillPorts
	// MaxDrillReadings bounds the readings of one run, and of one cluster's presence.
	MaxDrillReadings = 64
)

// DrillLoad is how full a cluster was during a drill, at most.
type DrillLoad struct {
	Cluster ClusterName `json:"cluster"`
	Service ServicePort `json:"service"`
	Load    Measure     `json:"load"`
}

// DrillResult is the end of a run.
type DrillResult struct {
	Run         string        `json:"run"`
	Began       time.Time     `json:"began"`
	Phase       DrillPhase    `json:"phase"`
	Reason      string        `json:"reason"`
	Recovery    time.Duration `json:"recovery"` // the slowest reading's; 0 if any reading has none
	Connections uint32        `json:"connections"`
	Failed      uint32        `json:"failed"`
	// NotRecovered names the calling clusters whose traffic did not recover, such as "eu-west, us-west".
	NotRecovered string `json:"notRecovered,omitempty"`
}

// DrillReading is what the clients of one cluster have seen of one service. All times
// are counted by one gateway, on its own monotonic clock, from when the fault was there;
// 0 is that it has not happened, and what took less than a millisecond is one.
type DrillReading struct {
	Drill   string      `json:"drill"`
	Run     string      `json:"run"`
	Client  ClusterName `json:"client"`
	Service ServicePort `json:"service"`
	// From and To are where connections went before the fault, and in the end of it.
	From ClusterName `json:"from"`
	To   ClusterName `json:"to"`
	// Detected: a path to From was found dead, or a connection had gone round it.
	Detected time.Duration `json:"detected"`
	// Decided: the gateway had concluded that From is dead, and tried it last. Active: so did
	// the operator's route table that was in force.
	Decided time.Duration `json:"decided"`
	Active  time.Duration `json:"active"`
	// FirstSuccess: the first connection that was begun after the fault was accepted.
	FirstSuccess time.Duration `json:"firstSuccess"`
	// Steady: from here on every new connection of a second was accepted at the first try.
	Steady time.Duration `json:"steady"`
	// Stall is by how much the slowest connection took longer than they usually did once steady.
	Stall time.Duration `json:"stall,omitempty"`
	// Connections were begun during the fault; Failed were not accepted, Slow took longer
	// than the limit.
	Connections uint32 `json:"connections"`
	Failed      uint32 `json:"failed"`
	Slow        uint32 `json:"slow"`
	// Latency is how long connections took once the service was steady again, p99.
	Latency time.Duration `json:"latency"`
	// Failback is from the fault's end until connections went where they went before;
	// FailbackFailed are those that failed after the fault's end.
	Failback       time.Duration `json:"failback"`
	FailbackFailed uint32        `json:"failbackFailed"`
	// Before and During count connections by how long they took, each bucket twice as long
	// as the one before; the first is up to 1 ms.
	Before []uint32 `json:"before"`
	During []uint32 `json:"during"`
	// Injected: the fault was there. Lifted: it is over.
	Injected bool `json:"injected"`
	Lifted   bool `json:"lifted"`
	// Answers is what real callers have got, and Checks what the standbys have made of the checks.
	Answers []DrillAnswers `json:"answers,omitempty"`
	Checks  []StandbyCheck `json:"checks,omitempty"`
}

// Hits says whether a member is, or is part of, what fails.
func (t DrillTarget) Hits(m Member) bool {
	return t.Region != "" && m.Region == t.Region || t.Cluster != "" && m.Name == t.Cluster
}

// SameAs says whether two specs ask the same.
func (s DrillSpec) SameAs(o DrillSpec) bool {
	quiet := slices.Equal(s.Guards.Quiet, o.Guards.Quiet)
	s.Guards.Quiet, o.Guards.Quiet = nil, nil
	return quiet && s.Target == o.Target && s.Fault == o.Fault && s.Duration == o.Duration && s.Objectives == o.Objectives &&
		s.Guards.MaxErrors == o.Guards.MaxErrors && s.Guards.BlastRadius == o.Guards.BlastRadius &&
		s.Guards.Concurrent == o.Guards.Concurrent && s.Force == o.Force && s.DryRun == o.DryRun &&
		slices.Equal(s.Checks, o.Checks) && s.ChecksOnly == o.ChecksOnly && s.LocalCallers == o.LocalCallers
}

// Order is what an operator tells its gateways of one run: what to measure and, while
// Inject is set, what to break. It ends by itself TTL after it has come.
type Order struct {
	Drill  string
	Run    string
	Inject bool
	// Measure: connections of this cluster's clients are measured.
	Measure bool
	// AllPorts says that the operator and the coordinator take the readings of MaxDrillPorts ports.
	AllPorts bool
	// AtPods: the gateways that do not measure inject the fault between their pods and the clusters of Cuts.
	// The others measure on requests.
	AtPods bool
	// TTL is counted from when the order comes; Longest from when the fault began, however
	// often the order is renewed.
	TTL, Longest time.Duration
	Fault        Fault
	Cuts         []Cut
	// Slow is from how long on a new connection counts as slow.
	Slow time.Duration
	// CheckStandbys has the measuring gateways send Checks, and to other HTTP ports the request that asks nothing.
	CheckStandbys bool
	Checks        []OrderedCheck
	// Look says that this is no drill: each gateway sends Checks once to its own cluster's pods. Run is the ID of the Look.
	Look bool
}

// Cut is one way between gateways that a fault is put into.
type Cut struct {
	// Cluster is the peer; Gateway one replica of it, empty is all.
	Cluster ClusterName
	Gateway string
	// Own is the replica of ours that has the fault, empty is all.
	Own string
	// Deaf: what comes from the peer on connections that stand is lost too. Where it is
	// not set only new connections fail: the peer is the one who does not hear.
	Deaf bool
	// Service restricts it to connections to one service.
	Service ServiceName
}

// Covers says whether the cut applies to a service.
func (c Cut) Covers(service ServiceName) bool {
	return c.Service == ServiceName{} || c.Service == service
}
