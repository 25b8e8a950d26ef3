package routing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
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
	// Rule is the ruling's Primary policy, or RuleDefault.
	Rule   string
	Policy federation.PolicyID // zero without a policy
	// Ruling says which policy each setting comes from.
	Ruling Ruling `json:"-"`
	// The settings in force have the defaults in the place of what no policy sets. Drains may have changed Spill and ConnectionDrain.
	OnPartition     federation.PartitionPolicy
	MaxRecordAge    time.Duration
	MaxAddedLatency time.Duration
	Mode            federation.Mode
	Spill           federation.Spill
	Objectives      federation.Objectives
	federation.CallSettings
	// AppProtocol is the imported port's. HTTP reaches the route only if it promises HTTP.
	AppProtocol string
	// OnDegraded is the setting degraded; see MovesDegraded.
	OnDegraded federation.DegradedAction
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
	// Yields says that it is Behind, and would otherwise get calls.
	Yields bool `json:",omitempty"`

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

// Source names the policy that a setting comes from, or else the Rule.
func (d *Decision) Source(s federation.Setting) string {
	if p := d.Ruling.From(s); p != nil {
		return p.ID.String()
	}
	return d.Rule
}

// MovesDegraded says whether traffic leaves a degraded target by itself.
func (d Decision) MovesDegraded() bool {
	return movesDegraded(d.OnDegraded, d.Mode)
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

// sayApart is a clause that says why the candidate is not near.
func (c *Candidate) sayApart() string {
	a, here := c.Apart, cmp.Or(string(c.Region), c.name())
	switch a.Why {
	case reasonNoChoice:
		return fmt.Sprintf("no cluster exports %s to %s", a.Service, c.Cluster)
	case reasonReturning:
		return fmt.Sprintf("the calls to %s are not yet back in %s", a.Service, here)
	case ReasonNotActive:
		return fmt.Sprintf("%s is the active cluster of %s", a.Cluster, a.Service)
	case ReasonFollowing:
		return fmt.Sprintf("%s follows its own dependencies out of %s", a.Service, here)
	case reasonOrdered:
		return fmt.Sprintf("the policy of %s sends its calls from %s to %s", a.Service, c.Cluster, a.Cluster)
	}
	return fmt.Sprintf("%s %s %s", a.Service, cmp.Or(map[Reason]string{
		ReasonNoReadyEndpoints: "has no ready pod in", ReasonDrained: "is drained in", ReasonHeld: "waits for a manual failback to",
		ReasonDegraded: "fails its health check in", ReasonPathDead: "has lost its cluster in", ReasonForbidden: "is kept by a residency rule out of",
		ReasonAwaitingPolicy: "waits for a policy in",
		ReasonAccessDenied:   "denies this caller in", ReasonUnlisted: "is kept by its policy out of", reasonBelowFloor: "has fewer ready pods than spill.floor in",
	}[a.Why], "is not exported in"), here)
}

// sayCheck adds the health check's result to the step that tells of a candidate's endpoints.
func (c *Candidate) sayCheck(s Step) Step {
	switch {
	case c.Degraded.Symptom == federation.SymptomCheck:
		s.Value += "; " + c.Degraded.Describe(c.Cluster)
		s.Instead = "its endpoints pass the health check"
	case c.Failing.Known:
		s.Value += fmt.Sprintf("; %s fail the health check", percent(c.Failing.PerMille))
	}
	return s
}

// Rank has all that is known against a candidate, even if the policy keeps its traffic there.
func (c *Candidate) Rank() Rank {
	if !c.In {
		return RankOut
	}
	return c.Demotion | RankFailing.when(c.Failing.PerMille == whole) | RankCutOff.when(c.Verdict.Kind.Dead() && c.Via == "")
}

// demote makes the candidate a last resort for a drawback.
func (c *Candidate) demote(drawback Rank, why Reason) finding {
	c.Demotion |= drawback
	return finding{LastResort, why}
}

func (c *Candidate) name() string { return string(c.Cluster) }

// Rank is that of the best candidate that gets calls.
func (d Decision) Rank() Rank {
	best := RankOut
	for i := range d.Candidates {
		if c := &d.Candidates[i]; c.Share > 0 {
			best = min(best, c.Rank())
		}
	}
	return best
}

// degradedPolicy leaves out the default times, which gateways know.
func (d *Decision) degradedPolicy() federation.DegradedPolicy {
	p := federation.DegradedPolicy{Off: !d.MovesDegraded(), FailuresOnly: d.OnDegraded != federation.DegradedMove, Objectives: d.Objectives}
	if d.Spill.Dwell != DefaultSpill.Dwell {
		p.Dwell = d.Spill.Dwell
	}
	if d.Spill.Ramp != DefaultSpill.Ramp {
		p.Ramp = d.Spill.Ramp
	}
	return p
}

// alike says whether two decisions on a port differ in nothing but ages, loads and measures.
func (d *Decision) alike(o *Decision) bool {
	if len(d.Candidates) != len(o.Candidates) || d.Rule != o.Rule || !d.Ruling.same(o.Ruling) || d.Fence != o.Fence || d.Shed != o.Shed || d.AppProtocol != o.AppProtocol ||
		d.Spill != o.Spill || d.ConnectionDrain != o.ConnectionDrain || d.Entry != o.Entry || d.Moving != o.Moving || d.Waiting != o.Waiting || d.Advised != o.Advised {
		return false
	}
	for i := range d.Candidates {
		a, b := &d.Candidates[i], &o.Candidates[i]
		if a.Cluster != b.Cluster || a.In != b.In || a.Tier != b.Tier || a.LastResort != b.LastResort || a.Reason != b.Reason ||
			a.Share != b.Share || a.Want != b.Want || a.Weight != b.Weight || a.Ready != b.Ready || a.Total != b.Total ||
			a.Capacity != b.Capacity || a.Failing != b.Failing || a.Degraded != b.Degraded || a.Trace != b.Trace || a.Verdict.Kind != b.Verdict.Kind || a.Region != b.Region || a.Via != b.Via || a.Held != b.Held ||
			!a.Apart.equal(b.Apart) || a.Behind != b.Behind || a.Yields != b.Yields {
			return false
		}
	}
	return true
}

// Displaced is the part of new connections, in thousandths, that would go to other
// clusters if the shares were what the rules want.
func (d Decision) Displaced() (out uint16) {
	for _, c := range d.Candidates {
		if c.Want > c.Share {
			out += c.Want - c.Share
		}
	}
	return out
}

// Advice says in words what the mode Advise holds back; "" is nothing.
func (d Decision) Advice() string {
	if !d.Advised {
		return ""
	}
	var out []string
	for _, c := range d.Candidates {
		if c.Want != c.Share {
			out = append(out, fmt.Sprintf("%s %.1f %% in place of %.1f %%", c.Cluster, float64(c.Want)/10, float64(c.Share)/10))
		}
	}
	return strings.Join(out, ", ")
}

// sayAccessDenied is the step of CheckMember for a candidate with ReasonAccessDenied.
func (d *Decision) sayAccessDenied(c *Candidate) Step {
	return Step{
		Rule: "access", Origin: "the export of " + c.name(), Age: ageless,
		Value:   "the access rules of " + c.name() + " allow no caller of " + string(d.Consumer),
		Instead: "an enforced AccessPolicy in namespace " + d.Port.Service.Namespace + " of " + c.name() + " allows the cluster " + string(d.Consumer) + " or its region",
	}
}

// DeniedBy lists the exporters that the consumer may not call, by name.
func (d *Decision) DeniedBy() (exporters []federation.ClusterName) {
	for i := range d.Candidates {
		if d.Candidates[i].Reason == ReasonAccessDenied {
			exporters = append(exporters, d.Candidates[i].Cluster)
		}
	}
	slices.Sort(exporters)
	return exporters
}

// Denied says that the consumer may call no exporter of the port, and so does not import it.
func (d *Decision) Denied() bool {
	return len(d.Candidates) > 0 && len(d.DeniedBy()) == len(d.Candidates)
}

// ReasonAccessDenied takes out an exporter whose access rules allow no caller of our cluster. It is
// found by CheckMember.
const ReasonAccessDenied Reason = "AccessDenied"
