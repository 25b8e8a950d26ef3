package federation

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Words says in short phrases what the rules ask beyond their defaults: for status,
// history and plans. Equal rules give equal words.
func (r Rules) Words() []string {
	var out []string
	say := func(when bool, format string, args ...any) {
		if when {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	r = r.canonical()
	say(len(r.Regions) > 0, "regions %s", list(r.Regions))
	if len(r.Weights) > 0 {
		var parts []string
		for _, w := range r.Weights {
			parts = append(parts, fmt.Sprintf("%s %d", w.Region, w.Weight))
		}
		out = append(out, "weights "+strings.Join(parts, ", "))
	}
	say(len(r.Clusters) > 0, "clusters %s", list(r.Clusters))
	var weights []string
	for _, w := range r.ClusterWeights {
		weights = append(weights, fmt.Sprintf("%s %d", w.Cluster, w.Weight))
	}
	say(len(weights) > 0, "cluster weights %s", list(weights))
	say(r.Unlisted == UnlistedNever, "never elsewhere")
	for i := range r.Callers {
		out = append(out, r.Callers[i].words())
	}
	var near []string
	for _, service := range r.Near {
		near = append(near, service.String())
	}
	say(len(near) > 0, "near %s", list(near))
	say(r.HoldAfter > 0, "manual failback after a failure of %s", r.HoldAfter)
	say(r.Active.IsSet(), "active cluster %s with a lease of %s", r.Active.Cluster, r.Active.Lease)
	say(r.Active.IsSet(), "promotion %d", r.Active.Promotion)
	say(r.Active.Paused, "paused")
	say(r.OnPartition != PartitionDemote, "onPartition: %s", r.OnPartition)
	say(r.MaxRecordAge > 0, "maxRecordAge: %s", r.MaxRecordAge)
	say(r.SilenceTimeout > 0, "open connections wait %s for a silent link", r.SilenceTimeout)
	say(r.MaxAddedLatency > 0, "round trips up to %s, beyond: %s", r.MaxAddedLatency, r.BeyondLatency)
	say(r.Spill.Threshold > 0, "spills below %s ready", Percent(r.Spill.Threshold))
	say(r.Spill.Floor > 0, "nothing new below %s ready", Percent(r.Spill.Floor))
	say(r.Spill.Ramp > 0, "ramps over %s", r.Spill.Ramp)
	say(r.Spill.Dwell > 0, "comes back after %s", r.Spill.Dwell)
	say(r.Mode != ModeAutomatic, "mode %s", r.Mode)
	say(r.Degraded == DegradedReport, "degraded clusters keep their traffic")
	say(r.Degraded == DegradedMove, "slowness and unusual statuses move traffic too")
	say(r.Degraded == DegradedMoveOnFailure, "only failures move traffic")
	say(len(r.FailureCodes) > 0, "the statuses %v count as failures", r.FailureCodes)
	say(r.ConnectionDrain > 0, "open connections follow after %s", r.ConnectionDrain)
	say(r.ConnectionDrain == NeverDrain, "open connections stay where they are")
	out = append(out, r.Residency.Words()...)
	say(r.Objectives.Availability > 0, "availability %s", strconv.FormatFloat(float64(r.Objectives.Availability)/1e4, 'f', -1, 64)+"%")
	say(r.Objectives.LatencyP99 > 0, "p99 up to %s", r.Objectives.LatencyP99)
	say(r.Objectives.Responses, "late responses count")
	say(r.Priority != PriorityNormal, "priority %s", r.Priority)
	out = append(out, r.HTTP.Words()...)
	say(len(r.Reset) > 0, "the default for %s", list(r.Reset))
	return out
}

// Words says in short phrases where a service's bytes may go.
func (r Residency) Words() []string {
	var out []string
	for _, part := range []struct{ name, places string }{
		{"only in regions", list(r.AllowedRegions)}, {"not in regions", list(r.DeniedRegions)},
		{"only in jurisdictions", list(r.AllowedJurisdictions)}, {"not in jurisdictions", list(r.DeniedJurisdictions)},
	} {
		if part.places != "" {
			out = append(out, part.name+" "+part.places)
		}
	}
	if r.MaxPolicyAge > 0 {
		out = append(out, fmt.Sprintf("for %s without the policy store", r.MaxPolicyAge))
	}
	return out
}

// WholePercent writes a share for a sentence, such as 13 %. It rounds halves up, also those that a float64 only comes near.
func WholePercent(share float64) string { return fmt.Sprintf("%.0f %%", math.Round(100*share+1e-9)) }

// DecimalPercent writes a share for a table, such as 12.5%.
func DecimalPercent(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) }

// Percent writes thousandths as a manifest has them, such as 2.5%.
func Percent(perMille uint16) string {
	return strconv.FormatFloat(float64(perMille)/10, 'f', -1, 64) + "%"
}

func list[T ~string](in []T) string {
	out := make([]string, 0, len(in))
	for _, s := range in {
		out = append(out, string(s))
	}
	return strings.Join(out, ", ")
}

// String names a scope as status does.
func (s PolicyScope) String() string {
	switch s {
	case ScopeName:
		return "Name"
	case ScopeLabels:
		return "Labels"
	case ScopeNamespace:
		return "Namespace"
	case ScopeFederation:
		return "Federation"
	case ScopeUnknown:
	}
	return "Unknown"
}

// ReachWords says what a version speaks of: names of services, labels as "key=value", or
// "*" for all of its scope.
func (v PolicyVersion) ReachWords() []string {
	out := []string{}
	switch v.Scope {
	case ScopeName:
		for _, t := range v.Targets {
			out = append(out, t.Name)
		}
	case ScopeLabels:
		for _, key := range slices.Sorted(maps.Keys(v.Labels)) {
			out = append(out, key+"="+v.Labels[key])
		}
	case ScopeNamespace, ScopeFederation, ScopeUnknown:
		out = append(out, "*")
	}
	return out
}

// Abridge joins the first most items with a separator, and counts the others: "a, b and 3 more".
func Abridge[T ~string](items []T, separator string, most int) string {
	shown := make([]string, min(len(items), most))
	for i := range shown {
		shown[i] = string(items[i])
	}
	text, more := strings.Join(shown, separator), len(items)-len(shown)
	switch {
	case more == 0:
		return text
	case separator == ", ":
		separator = " "
	}
	return fmt.Sprintf("%s%sand %d more", text, separator, more)
}
