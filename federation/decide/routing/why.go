package routing

import (
	"fmt"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Step is one rule's part in a decision on a candidate, in words.
type Step struct {
	Rule    string
	Outcome Outcome
	// Value is what the rule looked at, Origin who said so, Age how long ago; negative is that
	// it has none.
	Value, Origin string
	Age           time.Duration
	// Instead is what would have to change for another outcome; empty where the candidate
	// passed.
	Instead string
}

func (o Outcome) String() string { return [...]string{"passed", "last resort", "out", "degraded"}[o] }

// ageless is a Step's that speaks of nothing that grows old.
const ageless = time.Duration(-1)

// aged is an age that is worth telling: what is proved or measured all the time has none.
func aged(d time.Duration) time.Duration {
	if d < 5*time.Second {
		return ageless
	}
	return d
}

// Steps are the rules that a candidate went through, in their order: each check as the trace
// has it, and then how its share came about.
func (d *Decision) Steps(c Candidate) []Step {
	out := make([]Step, 0, Checks+2)
	for check, outcome := range c.Trace {
		s := explain[check](d, &c)
		if s.Outcome = outcome; outcome == Passed {
			s.Instead = ""
		}
		out = append(out, s)
	}
	if !c.In {
		return out
	}
	if len(d.Near) > 0 {
		out = append(out, d.sayNear(&c))
	}
	if !c.Degraded.IsZero() && c.Degraded.Symptom != federation.SymptomCheck {
		out = append(out, Step{
			Rule: "calls", Outcome: Degraded, Value: c.Degraded.Describe(c.Cluster), Origin: "our gateways", Age: ageless,
			Instead: c.name() + " serves well again",
		})
	}
	return append(out, d.spread(&c), d.moves(&c))
}

// explain says of each check what it looked at. Instead is what would change its outcome.
var explain = [Checks]func(*Decision, *Candidate) Step{
	CheckMember: func(d *Decision, c *Candidate) Step {
		s := Step{Rule: "member", Value: "a member that exports the port", Origin: "policy store", Age: ageless}
		switch c.Reason {
		case ReasonNotMember:
			s.Value, s.Instead = "exports the port but is not a member", c.name()+" registers in the federation"
		case ReasonAccessDenied:
			return d.sayAccessDenied(c)
		case ReasonUnlisted:
			s.Value, s.Origin, s.Instead = "not listed, and unlisted is Never", d.OrderedBy(), "the policy lists "+c.name()
		case ReasonAwaitingPolicy:
			s.Value, s.Instead = "its pods keep another copy of the data", "a RoutingPolicy names the service, with an active cluster or an order"
		case ReasonHeadless:
			s.Value, s.Instead = "headless there, while the oldest export has a cluster IP", "the service gets a cluster IP in "+c.name()
		}
		return s
	},
	CheckResidency: (*Decision).sayResidency,
	CheckHealth: func(_ *Decision, c *Candidate) Step {
		s := Step{Rule: "health", Origin: c.name(), Age: c.HealthAge, Value: fmt.Sprintf("%d of %d endpoints ready", c.Ready, c.Total)}
		switch {
		case !c.HealthKnown:
			s.Value, s.Age = "no health record yet; missing data never removes a target", ageless
		case c.Reason == ReasonWithdrawn:
			s.Value, s.Instead = "withdrawn by its owner", c.name()+" exports the service again"
		case c.Reason == ReasonTerminating:
			s.Value += "; some terminate or are drained, and serve as a last resort"
			fallthrough
		default:
			s.Instead = "an endpoint becomes ready in " + c.name()
		}
		return c.sayCheck(s)
	},
	CheckAge: func(d *Decision, c *Candidate) Step {
		s := Step{Rule: "record age", Origin: d.Source(federation.SettingMaxRecordAge), Age: c.HealthAge, Value: "no limit"}
		if d.MaxRecordAge > 0 {
			s.Value = "at most " + d.MaxRecordAge.String()
		}
		s.Instead = fmt.Sprintf("a new health record of %s arrives, or maxRecordAge is longer than %s", c.name(), round(c.HealthAge))
		return s
	},
	CheckPath: func(d *Decision, c *Candidate) Step {
		s := Step{Rule: "path", Origin: "our gateways and other clusters", Age: c.Verdict.Age, Value: string(c.Verdict.Kind)}
		if c.Verdict.Cause != "" {
			s.Value += ": " + c.Verdict.Cause
		}
		s.Instead = "a gateway of " + c.name() + " answers ours"
		if c.Verdict.Kind == federation.Draining {
			s.Instead = "its gateways are no longer shutting down"
		} else if c.Verdict.Kind.Dead() {
			s.Value += fmt.Sprintf("; %d of %d clusters cannot reach it, and the policy has `onPartition: %s`", c.Verdict.Agree, c.Verdict.Of, d.OnPartition)
		}
		if c.Via != "" {
			s.Value = fmt.Sprintf("via %s; %s", c.Via, s.Value)
		}
		return s
	},
	CheckDrain: func(d *Decision, c *Candidate) Step {
		s := Step{Rule: "drain", Value: "none", Origin: "policy store", Age: ageless}
		if c.Drain != (federation.PolicyID{}) {
			s.Value, s.Instead = fmt.Sprintf("drained by the Drain %s, created in %s", c.Drain.Name, c.Drain.Origin), "the drain ends"
		} else if c.Held {
			s.Value, s.Origin, s.Instead = "awaiting a manual failback after a failure", d.Source(federation.SettingFailback), fmt.Sprintf("`causewayctl failback %s`", d.Port.Service)
		}
		return s
	},
	CheckLatency: func(d *Decision, c *Candidate) Step {
		s := Step{Rule: "distance", Value: "near", Origin: "our gateways", Age: ageless}
		if c.Distance > 0 {
			s.Value, s.Age = round(c.Distance).String()+" away", aged(c.DistanceAge)
		} else if c.Region == "" || c.Verdict.RTT == 0 {
			s.Value = "not measured"
		}
		if d.MaxAddedLatency > 0 {
			s.Value += ", at most " + d.MaxAddedLatency.String()
		}
		s.Instead = "the round trip becomes shorter than " + d.MaxAddedLatency.String() + ", or maxAddedLatency longer"
		return s
	},
}

func (d *Decision) sayResidency(c *Candidate) Step {
	s := Step{Rule: "residency", Value: "no rule", Origin: "policies", Age: ageless}
	var by []string
	for _, r := range d.Residencies {
		by = append(by, r.Policy.String())
	}
	if len(by) > 0 {
		s.Value, s.Origin, s.Age = "allowed by all rules", strings.Join(by, ", "), aged(d.PolicyAge)
	}
	if d.Fence.On && c.Forbidden == "" {
		return d.sayActive(c)
	}
	if c.Forbidden == "" {
		return s
	}
	who := c.name()
	if c.ForbidsCaller {
		who = string(d.Consumer) + ", the caller"
	}
	s.Value, s.Origin = fmt.Sprintf("%s forbids %s", c.Forbidden, who), c.ForbiddenBy.String()
	switch c.Forbidden {
	case "maxPolicyAge":
		for _, r := range d.Residencies {
			if r.Policy == c.ForbiddenBy {
				s.Value = fmt.Sprintf("the rules are %s old, maxPolicyAge is %s", round(d.PolicyAge), r.MaxPolicyAge)
			}
		}
		s.Instead = "the policy store answers again"
	case "location not attested":
		s.Value, s.Instead = "the location of "+who+" is not attested", "the federation's authority attests the location of "+who
	default:
		s.Instead = fmt.Sprintf("%s of %s allows the location of %s", c.Forbidden, c.ForbiddenBy, who)
	}
	return s
}

func (d *Decision) sayActive(c *Candidate) Step {
	s := Step{Rule: "active cluster", Origin: d.Fence.Policy.String(), Age: aged(d.PolicyAge), Value: "only " + string(d.Fence.Active) + " may serve"}
	s.Instead = fmt.Sprintf("`causewayctl promote %s --to %s`", d.Port.Service, c.name())
	if d.Fence.Active == "" {
		s.Value, s.Instead = "a promotion is paused, so no cluster serves", "`causewayctl promote` finishes it"
	}
	return s
}

// spread says what the rules want of a target.
func (d *Decision) spread(c *Candidate) Step {
	s := Step{Rule: "spill", Origin: d.Source(federation.SettingThreshold), Age: ageless, Value: fmt.Sprintf("wants %s of new connections", percent(c.Want))}
	room := d.Demand > 0 && c.Capacity > 0 && c.Load.Known
	switch {
	case c.Want == whole && d.Shed == 0:
	case c.Degraded.Symptom == federation.SymptomCheck && c.Degraded.Moved > 0:
		s.Instead = "more of its endpoints pass the health check"
	case c.LastResort || c.Want == 0 && c.Tier > 0:
		s.Instead = "the preferred clusters can no longer take all connections"
	case c.HealthKnown && c.Total > 0 && uint64(c.Ready)*whole < uint64(c.Total)*uint64(d.Spill.Threshold):
		s.Value += fmt.Sprintf(": %s ready, below the spill threshold of %s", percent(part1000(c.Ready, c.Total)), percent(d.Spill.Threshold))
		s.Instead = fmt.Sprintf("%d more endpoints become ready", lacking(c.Ready, c.Total, d.Spill.Threshold))
	case room:
		s.Instead = "its load falls, or the other clusters' shares change"
	default:
		s.Instead = "the other clusters' shares change"
	}
	if room {
		s.Value += fmt.Sprintf("; its tier has capacity for %.3g of the %.3g endpoints' worth of load from all clusters with the same preference", c.Free, d.Demand)
	}
	if d.Shed > 0 {
		s.Value += fmt.Sprintf("; %s are refused, as priority %s has no capacity left", percent(d.Shed), d.Priority)
	}
	return s
}

// moves says how far a target's share has come.
func (d *Decision) moves(c *Candidate) Step {
	s := Step{Rule: "share", Origin: string(d.Mode), Age: ageless, Value: "takes " + percent(c.Share) + " now"}
	switch {
	case c.Share == c.Want:
	case c.Degraded.Moved > 0 && c.Share < c.Want:
		s.Instead = c.name() + " is no longer degraded"
	case d.Waiting:
		s.Instead = "the recovered cluster stays healthy for " + d.Spill.Dwell.String() + ", or longer after repeated failures"
	case d.Moving:
		s.Instead = "the ramp ends, within " + d.Spill.Ramp.String()
	case d.Mode != federation.ModeAutomatic:
		s.Instead = "a person drains or changes the policy, or its mode is Automatic"
	}
	return s
}

func part1000(n, of uint32) uint16 { return uint16(uint64(n) * whole / uint64(max(of, 1))) } //nolint:gosec // at most a whole

// lacking is how many endpoints there have to be beside n for the threshold to be met.
func lacking(n, of uint32, threshold uint16) uint64 {
	return (uint64(of)*uint64(threshold)+whole-1)/whole - uint64(n)
}

func percent(perMille uint16) string { return fmt.Sprintf("%.4g %%", float64(perMille)/10) }

func round(d time.Duration) time.Duration {
	if d > time.Minute {
		return d.Round(time.Second)
	}
	return d.Round(100 * time.Microsecond)
}
