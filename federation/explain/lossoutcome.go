package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// Tone is how serious a state is.
type Tone string

// The tones. ToneNone is for what is unknown or does not apply.
const (
	ToneNone Tone = "none"
	ToneGood Tone = "good"
	ToneInfo Tone = "info"
	ToneWarn Tone = "warn"
	ToneBad  Tone = "bad"
)

// Worse returns the more serious of two tones.
func (t Tone) Worse(o Tone) Tone {
	ascending := []Tone{ToneNone, ToneGood, ToneInfo, ToneWarn, ToneBad}
	if slices.Index(ascending, o) > slices.Index(ascending, t) {
		return o
	}
	return t
}

// LossOutcome is the worst that a simulated loss does to a port. Later releases may add values.
type LossOutcome string

// The outcomes. Those from LossDrillFailed on make a Simulation Broken.
const (
	LossUnaffected       LossOutcome = "Unaffected"
	LossFailsOver        LossOutcome = "FailsOver"
	LossCapacityUnknown  LossOutcome = "CapacityUnknown"
	LossAlreadyUnserved  LossOutcome = "AlreadyUnserved"
	LossStandbyHeld      LossOutcome = "StandbyHeld"
	LossStandbyDrained   LossOutcome = "StandbyDrained"
	LossOverCapacity     LossOutcome = "OverCapacity"
	LossSheds            LossOutcome = "ShedsLoad"
	LossDrillFailed      LossOutcome = "DrillFailed"
	LossCheckFails       LossOutcome = "CheckFails"
	LossMissesObjectives LossOutcome = "MissesObjectives"
	LossStandbyFails     LossOutcome = "StandbyFails"
	LossDependency       LossOutcome = "LosesDependency"
	LossNeedsPromotion   LossOutcome = "NeedsPromotion"
	LossNeedsRecovery    LossOutcome = "NeedsRecovery"
	LossUnserved         LossOutcome = "Unserved"
)

// lossWords are an outcome's label, and the end of a headline about one service and about several.
type lossWords struct {
	outcome          LossOutcome
	tone             Tone
	label, one, many string
}

// lossOutcomes are in ascending order of gravity.
var lossOutcomes = []lossWords{
	{LossUnaffected, ToneNone, "Unaffected", "", ""},
	{LossFailsOver, ToneGood, "Fails over", "fails over and none is left unserved", "fail over and none is left unserved"},
	{LossCapacityUnknown, ToneWarn, "Capacity unknown", "relies on clusters of unknown capacity", "rely on clusters of unknown capacity"},
	{LossAlreadyUnserved, ToneWarn, "Already unserved", "stays unserved, as it is now", "stay unserved, as they are now"},
	{LossStandbyHeld, ToneWarn, "Standby awaits failback", "moves to a cluster that awaits a manual failback", "move to clusters that await a manual failback"},
	{LossStandbyDrained, ToneWarn, "Standby drained", "moves to a drained cluster", "move to drained clusters"},
	{LossOverCapacity, ToneWarn, "Over capacity", "is over capacity", "are over capacity"},
	{LossSheds, ToneWarn, "Sheds load", "sheds load", "shed load"},
	{LossDrillFailed, ToneBad, "Drill failed", "relies on a failover that failed its last drill", "rely on failovers that failed their last drills"},
	{LossCheckFails, ToneBad, "Standby fails its health check", "moves to a cluster that fails its health check", "move to clusters that fail their health checks"},
	{LossMissesObjectives, ToneBad, "Misses objectives", "misses its objectives", "miss their objectives"},
	{LossStandbyFails, ToneBad, "Standby fails", "moves to a standby that is known to fail", "move to standbys that are known to fail"},
	{LossDependency, ToneBad, "Loses a dependency", "loses a dependency", "lose a dependency"},
	{LossNeedsPromotion, ToneBad, "Needs promotion", "is down until its standby is promoted", "are down until their standbys are promoted"},
	{LossNeedsRecovery, ToneBad, "Needs recovery", "is down until the policy store is recovered", "are down until the policy store is recovered"},
	{LossUnserved, ToneBad, "Unserved", "is unserved", "are unserved"},
}

// Gravity orders outcomes: a worse one has a higher number, and an unknown one has -1.
func (o LossOutcome) Gravity() int {
	return slices.IndexFunc(lossOutcomes, func(w lossWords) bool { return w.outcome == o })
}

func (o LossOutcome) words() lossWords {
	if i := o.Gravity(); i >= 0 {
		return lossOutcomes[i]
	}
	return lossWords{tone: ToneNone, label: string(o)}
}

// Label is the outcome in a few words. An unknown outcome keeps its name.
func (o LossOutcome) Label() string { return o.words().label }

// Tone is how serious the outcome is.
func (o LossOutcome) Tone() Tone { return o.words().tone }

// Takeover is the part of the moving traffic that one region takes, 0 to 1.
type Takeover struct {
	Region federation.Region `json:"region"`
	Share  float64           `json:"share"`
}

// Conclude sets the outcome of each port, the headline and the takeovers, from all other fields.
// lost names what is lost, such as "us-east".
func (s *Simulation) Conclude(lost string, members map[federation.ClusterName]federation.Member) {
	roots := map[string]string{}
	if s.Calls != nil {
		for _, b := range s.Calls.BreaksThrough {
			roots[b.Service] = b.Root
		}
	}
	worst, services := LossUnaffected, map[LossOutcome]map[string]bool{}
	gains, moved, unsure := map[federation.Region]float64{}, 0.0, false
	for n := range s.Services {
		i := &s.Services[n]
		i.Outcome = i.outcome(roots[i.Service] != "")
		i.Why, i.Next = i.sentences(roots[i.Service])
		if services[i.Outcome] == nil {
			services[i.Outcome] = map[string]bool{}
		}
		services[i.Outcome][i.Service] = true
		if i.Outcome.Gravity() > worst.Gravity() {
			worst = i.Outcome
		}
		for cluster, gain := range i.gains() {
			gains[members[federation.ClusterName(cluster)].Region] += gain
			moved += gain
		}
		s.Broken = s.Broken || i.Breaks()
		unsure = unsure || i.Headroom == HeadroomUnknown || !i.Proof.Proves()
	}
	s.Headline = fmt.Sprintf("If %s is lost, %s.", lost, worst.words().clause(len(services[worst])))
	if s.Tone = worst.Tone().Worse(ToneGood); unsure {
		s.Tone = s.Tone.Worse(ToneInfo)
	}
	s.Takeovers = nil
	for _, region := range slices.Sorted(maps.Keys(gains)) {
		s.Takeovers = append(s.Takeovers, Takeover{region, gains[region] / moved})
	}
	slices.SortStableFunc(s.Takeovers, func(a, b Takeover) int { return cmp.Compare(b.Share, a.Share) })
}

// Breaks says whether the port would fail after the loss, or would rely on something that has failed.
func (i *Impact) Breaks() bool { return len(i.Broken) > 0 || i.Outcome.Tone() == ToneBad }

func (w lossWords) clause(services int) string {
	if w.outcome == LossUnaffected {
		return "no traffic moves"
	}
	return Plural(services, "service "+w.one, "services "+w.many)
}

// gains is the part of the port's calls that each cluster would take over, if all callers send the same amount.
// A caller that is left without a working cluster adds nothing, wherever its route points.
func (i *Impact) gains() map[string]float64 {
	out := map[string]float64{}
	for _, c := range i.Callers {
		for cluster, share := range c.After {
			if gain := share - c.Before[cluster]; gain > 0 && !c.Dark {
				out[cluster] += gain / float64(len(i.Callers))
			}
		}
	}
	return out
}

// gaining returns those of some clusters that would take over calls.
func (i *Impact) gaining(clusters []federation.ClusterName) []federation.ClusterName {
	gains := i.gains()
	return slices.DeleteFunc(slices.Clone(clusters), func(c federation.ClusterName) bool { return gains[string(c)] == 0 })
}

// unservedCallers are the clusters that the loss would leave without a working target.
func (i *Impact) unservedCallers() (out []string) {
	for _, c := range i.Callers {
		if c.Dark {
			out = append(out, c.Cluster)
		}
	}
	return out
}

func (i *Impact) outcome(losesDependency bool) LossOutcome {
	unserved := len(i.unservedCallers()) > 0
	switch {
	case unserved && i.Recover != "":
		return LossNeedsRecovery
	case unserved && len(i.Promotable) > 0:
		return LossNeedsPromotion
	case unserved:
		return LossUnserved
	case losesDependency:
		return LossDependency
	case len(i.FailedDestinations) > 0:
		return LossStandbyFails
	case len(i.Broken) > 0:
		return LossMissesObjectives
	case len(i.gaining(i.FailingCheck)) > 0:
		return LossCheckFails
	case i.Proof != nil && !i.Proof.Passed:
		return LossDrillFailed
	case slices.ContainsFunc(i.Callers, func(c ImpactCaller) bool { return c.Shed > 0 }):
		return LossSheds
	case i.Headroom == HeadroomOver || i.Headroom == HeadroomOverWithUsers:
		return LossOverCapacity
	case len(i.gaining(i.Drained)) > 0:
		return LossStandbyDrained
	case len(i.gaining(i.Held)) > 0:
		return LossStandbyHeld
	case len(i.DarkAlready) > 0:
		return LossAlreadyUnserved
	case len(i.Unjudged) > 0:
		return LossCapacityUnknown
	case len(i.gains()) > 0:
		return LossFailsOver
	}
	return LossUnaffected
}

// sentences renders the reason for the outcome, and the step that would improve it. root is the dependency that is lost.
func (i *Impact) sentences(root string) (why, next string) {
	switch i.Outcome {
	case LossUnserved:
		return i.whyUnserved()
	case LossNeedsRecovery:
		next = fmt.Sprintf("After the loss, run `%s`", i.Recover)
		if len(i.Promotable) > 0 {
			next += fmt.Sprintf(", and then `causewayctl promote %s --to %s`", i.Service, i.Promotable[0])
		}
		return "The policy store would be lost too, and no cluster gets a lease without it.", next + "."
	case LossNeedsPromotion:
		return fmt.Sprintf("Only the active cluster may serve, so after the loss calls would fail until %s is promoted.", i.Promotable[0]),
			fmt.Sprintf("After the loss, run `causewayctl promote %s --to %s`.", i.Service, i.Promotable[0])
	case LossDependency:
		return fmt.Sprintf("It depends on %s, which would be unserved.", root), fmt.Sprintf("Give %s a working standby.", root)
	case LossStandbyFails:
		d := i.FailedDestinations[0]
		return d.Text + ".", fmt.Sprintf("Repair the service in %s, and run a drill.", d.Cluster)
	case LossMissesObjectives:
		return "An objective would be missed (" + i.Broken[0] + ").", ""
	case LossCheckFails:
		failing := i.gaining(i.FailingCheck)
		return fmt.Sprintf("Calls would go to %s, where every pod fails the health check.", FewNames(failing)), fmt.Sprintf("Repair the service in %s.", failing[0])
	case LossDrillFailed:
		return fmt.Sprintf("The drill %s has failed.", i.Proof.Drill), fmt.Sprintf("Read `causewayctl drill report %s`.", i.Proof.Drill)
	case LossSheds:
		return "The remaining clusters lack capacity, so some calls would be refused.", "Add pods."
	case LossOverCapacity:
		return i.whyOverCapacity(), "Add pods."
	case LossStandbyDrained:
		return fmt.Sprintf("Calls would go to %s in spite of a drain, because no other cluster is left.", FewNames(i.gaining(i.Drained))),
			"End the drain with `causewayctl undrain` once the standby may take calls."
	case LossStandbyHeld:
		return fmt.Sprintf("Calls would go to %s before a manual failback, because no other cluster is left.", FewNames(i.gaining(i.Held))),
			fmt.Sprintf("Once its data has caught up, run `causewayctl failback %s`.", i.Service)
	case LossAlreadyUnserved:
		return fmt.Sprintf("No cluster serves the callers in %s, even before the loss.", FewNames(i.DarkAlready)), fmt.Sprintf("Run `causewayctl explain %s`.", i.Service)
	case LossCapacityUnknown:
		return fmt.Sprintf("No capacity or load is known for %s.", FewNames(i.Unjudged)), "Annotate the export with `federation.causeway.dev/endpoint-connections`."
	case LossFailsOver:
		return fmt.Sprintf("Calls would move to %s.", FewNames(slices.Sorted(maps.Keys(i.gains())))), ""
	case LossUnaffected:
	}
	return "", ""
}

func (i *Impact) whyUnserved() (why, next string) {
	why = "After the loss, no working cluster would be left for the callers in " + FewNames(i.unservedCallers())
	switch {
	case len(i.FailingCheck) > 0:
		return fmt.Sprintf("%s: the health check fails in %s.", why, FewNames(i.FailingCheck)), fmt.Sprintf("Repair the service in %s.", i.FailingCheck[0])
	case slices.ContainsFunc(i.Callers, func(c ImpactCaller) bool { return c.Dark && len(c.Forbidden) > 0 }):
		return why + ": a residency rule forbids the others.", "Export the service from another cluster that the rule allows."
	}
	return why + ".", ""
}

func (i *Impact) whyOverCapacity() string {
	var short []string
	for _, t := range i.Targets {
		if t.PodsNeeded > t.Pods {
			short = append(short, fmt.Sprintf("%s needs %d pods and has %d", t.Cluster, t.PodsNeeded, t.Pods))
		}
	}
	if len(short) == 0 {
		return "The remaining clusters lack capacity."
	}
	return FewNames(short) + "."
}

// StandbyText names the clusters that would serve the port, each with what stands in its way. It is empty if there is none.
func (i *Impact) StandbyText() string {
	var out []string
	for _, name := range i.Standbys {
		switch c := federation.ClusterName(name); {
		case slices.ContainsFunc(i.FailedDestinations, func(d Destination) bool { return d.Cluster == name }):
			name += " (fails)"
		case slices.Contains(i.FailingCheck, c):
			name += " (fails its health check)"
		case slices.Contains(i.Drained, c):
			name += " (drained)"
		case slices.Contains(i.Held, c):
			name += " (awaits failback)"
		}
		out = append(out, name)
	}
	for _, c := range i.Promotable {
		out = append(out, string(c)+" (after a promotion)")
	}
	return strings.Join(out, ", ")
}
