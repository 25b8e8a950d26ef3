package routing

import (
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// RuleDefault orders targets when no policy speaks of a service: the own cluster,
// the own zone, the own region, then other regions by measured round trip.
const RuleDefault = "default: own cluster, own zone, own region, then by round trip"

// Reason says why a candidate is in or out.
type Reason string

// The reasons. The first ten may keep a candidate in.
const (
	ReasonHealthy          Reason = "Healthy"
	ReasonHealthUnknown    Reason = "HealthUnknown"    // exported, but its owner has not been heard yet
	ReasonDegraded         Reason = "Degraded"         // it answers, and serves badly: see Candidate.Degraded
	ReasonPathDead         Reason = "PathDead"         // kept, by default as a last resort
	ReasonRelayed          Reason = "Relayed"          // as PathDead, but a relay leads there: see Candidate.Via
	ReasonDraining         Reason = "Draining"         // its gateways are going: kept as a last resort
	ReasonDrained          Reason = "Drained"          // a drain covers it: kept as a last resort
	ReasonHeld             Reason = "Held"             // it waits for a manual failback: kept as a last resort
	ReasonTerminating      Reason = "Terminating"      // its endpoints are in drained zones, or terminate while no cluster that works has a ready one
	ReasonTooFar           Reason = "TooFar"           // beyond the policy's maxAddedLatency
	ReasonPartitioned      Reason = "Partitioned"      // its path is dead, and the policy withdraws it then
	ReasonRecordTooOld     Reason = "RecordTooOld"     // its owner has said nothing for longer than the policy allows
	ReasonNoReadyEndpoints Reason = "NoReadyEndpoints" // the owner says so
	ReasonWithdrawn        Reason = "Withdrawn"        // the owner has ended the export
	ReasonForbidden        Reason = "Forbidden"        // a residency forbids it
	ReasonNotActive        Reason = "NotActive"        // another cluster is the active one, or a promotion is paused
	ReasonAwaitingPolicy   Reason = "AwaitingPolicy"   // its pods keep data, and no policy says that another copy than the first may serve
	ReasonUnlisted         Reason = "Unlisted"         // the policy never uses what its order leaves out
	ReasonNotMember        Reason = "NotMember"
	ReasonHeadless         Reason = "Headless" // a headless export of a service that has a ClusterSet IP
)

// Decision is the trace of one imported port: what Compute looked at and what
// came of it.
type Decision struct {
	Port     federation.ServicePort
	Consumer federation.ClusterName
	// Rule is the policy that ordered the candidates, or RuleDefault.
	Rule   string
	Policy federation.PolicyID // zero without a policy
	// OnPartition, MaxRecordAge, MaxAddedLatency, Mode, Priority, Spill and Objectives are the policy's,
	// with the defaults in the place of what it leaves out.
	OnPartition     federation.PartitionPolicy
	MaxRecordAge    time.Duration
	MaxAddedLatency time.Duration
	Mode            federation.Mode
	Priority        federation.Priority
	Spill           federation.Spill
	Objectives      federation.Objectives
	// HTTP is the policy's, in canonical form. It reaches the route only if AppProtocol, the
	// imported port's, promises HTTP.
	HTTP        federation.HTTPPolicy
	AppProtocol string
	// SilenceTimeout is the policy's; 0 is the gateways' default.
	SilenceTimeout time.Duration
	// OnDegraded is the policy's field degraded; see MovesDegraded.
	OnDegraded federation.DegradedAction
	// FailureCodes are the policy's.
	FailureCodes []int `json:",omitempty"`
	// ConnectionDrain is the policy's.
	ConnectionDrain federation.ConnectionDrain `json:",omitempty"`
	// Residencies bind whoever decides; PolicyAge is how old the policy store's last proof of all
	// policies is.
	Residencies []table.BoundResidency
	PolicyAge   time.Duration
	// Fence has the active cluster, if the service has one.
	Fence table.Fence
	// Demand is how much capacity the connections of all clusters use that prefer what we prefer,
	// while some of them are displaced; 0 is unknown, or that none are.
	Demand float64
	// Candidates are all exporters, best first; those that are out come last.
	Candidates []Candidate
	// Shed is the part of new connections, in thousandths, that is refused because nothing
	// has headroom for it.
	Shed uint16
	// Moving: the shares are on their way to what the rules want. Waiting: they will be, once
	// the reason has stood for the dwell time. Advised: they would be, but for the mode.
	Moving, Waiting, Advised bool
	// Entry is that of the policy's callers which has ordered the candidates.
	Entry federation.Entry `json:",omitempty"`
	// DwellLeft is how much longer it was Waiting when it was made.
	DwellLeft time.Duration `json:",omitempty"`
	// HoldAfter is the policy's.
	HoldAfter time.Duration `json:",omitempty"`
	// Near are the services that the policy keeps this one near.
	Near []federation.ServiceName `json:",omitempty"`
}

// Candidate is one exporter with every input that was weighed.
type Candidate struct {
	Cluster federation.ClusterName
	Region  federation.Region
	// In says that the candidate is a target; Tier is its tier then, from 0.
	In         bool
	Tier       int
	LastResort bool
	Reason     Reason
	Weight     uint32
	// Share is the part of new connections that it takes, in thousandths; Want is what the
	// rules ask for, which Share follows.
	Share, Want uint16
	// Trace is what each check made of it.
	Trace [Checks]Outcome
	// Demotion is the part of its Rank that moves traffic under the policy.
	Demotion Rank `json:",omitempty"`

	// Forbidden is the rule of a residency that forbids it, ForbiddenBy whose that is, and
	// ForbidsCaller says that it forbids our own cluster.
	Forbidden     string
	ForbiddenBy   federation.PolicyID
	ForbidsCaller bool
	// Via is the nearest relay that leads there and that the residencies allow, while the direct path is dead.
	Via federation.ClusterName `json:",omitempty"`
	// Drain is the first that covers it.
	Drain federation.PolicyID
	// Degraded is the evidence that it serves badly; zero is none. The solver knows that of the export's
	// health check, and package reconcile adds what the gateways report.
	Degraded federation.Degradation
	// Left says that the gateways send most of its calls elsewhere because of that. The solver never sets it.
	Left bool
	// Held says that it waits for a manual failback.
	Held bool `json:",omitempty"`
	// Behind says that it comes after clusters that are nearer to the Decision's Near. Apart says why it is not near,
	// and is nil if it is.
	Behind bool   `json:",omitempty"`
	Apart  *Apart `json:",omitempty"`

	HealthKnown  bool
	Ready, Total uint32
	Capacity     uint32
	Load, Errors federation.Measure
	Zones        []federation.ZoneCount
	Failing      federation.Measure // the part of its endpoints that fail the export's health check
	HealthAge    time.Duration
	Verdict      federation.Verdict
	// Distance is the round trip to its region that decides: measured, averaged, and held
	// against jitter. 0 is unmeasured, or our own region.
	Distance time.Duration
	// DistanceAge is for how long nobody has measured it.
	DistanceAge time.Duration
	// Free is the capacity that the targets of its tier have for the Decision's Demand.
	Free  float64
	Order uint64
}

// Winner is the best target that new connections go to, as far as the operator
// knows; false when nothing is in.
func (d Decision) Winner() (Candidate, bool) {
	for _, c := range d.Candidates {
		if c.In && c.Share > 0 && !c.Left {
			return c, true
		}
	}
	return Candidate{}, false
}

// OrderedBy is Rule, with the entry that has matched.
func (d *Decision) OrderedBy() string { return strings.TrimSpace(d.Rule + " " + d.Entry.String()) }

// MovesDegraded says whether traffic leaves a degraded target by itself.
func (d Decision) MovesDegraded() bool {
	return movesDegraded(d.OnDegraded, d.Mode)
}

// MovesDegraded says whether the service's traffic leaves a degraded target by itself.
func (r Ruling) MovesDegraded() bool {
	return r.Policy == nil || movesDegraded(r.Policy.Degraded, r.Policy.Mode)
}

func movesDegraded(action federation.DegradedAction, mode federation.Mode) bool {
	return action != federation.DegradedReport && mode != federation.ModeAdvise && mode != federation.ModeManual
}

// forbidden are the candidates that nothing but a residency keeps out.
func (d Decision) forbidden() (out []federation.ClusterName) {
	for i := range d.Candidates {
		trace := d.Candidates[i].Trace
		trace[CheckResidency] = Passed
		if d.Candidates[i].Reason == ReasonForbidden && !slices.Contains(trace[:], Out) {
			out = append(out, d.Candidates[i].Cluster)
		}
	}
	slices.Sort(out)
	return out
}

// tiers is the decision as the gateway needs it.
func (d Decision) tiers() []table.Tier {
	n, last := 0, -1
	for _, c := range d.Candidates {
		if c.In {
			n, last = n+1, c.Tier
		}
	}
	if n == 0 {
		return nil
	}
	out, targets := make([]table.Tier, 0, last+1), make([]table.Target, 0, n)
	for _, c := range d.Candidates[:n] {
		targets = append(targets, table.Target{Cluster: c.Cluster, Weight: c.Weight, Share: c.Share, LastResort: c.LastResort, Failing: c.Demotion&RankFailing != 0})
		if c.Tier == len(out) {
			out = append(out, table.Tier{Region: c.Region})
		}
		t := &out[c.Tier]
		t.Targets = targets[len(targets)-len(t.Targets)-1:]
	}
	return out
}

// Impaired says whether a candidate is held back by a fault or a drain, and not by a lasting rule.
func (c Candidate) Impaired() bool {
	switch c.Reason {
	case ReasonPathDead, ReasonRelayed, ReasonPartitioned, ReasonRecordTooOld, ReasonNoReadyEndpoints, ReasonTerminating, ReasonDraining, ReasonDrained, ReasonHeld, ReasonDegraded:
		return true
	}
	return false
}
