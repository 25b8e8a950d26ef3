package drillreport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

// Target describes what a drill makes fail.
func Target(t api.DrillTarget) string {
	text := ""
	switch {
	case t.Region != nil:
		text = "region " + string(*t.Region)
	case t.Zone != nil:
		text = "zone " + t.Zone.Name + " of " + string(t.Zone.Cluster)
	case t.Cluster != nil && t.Gateway != nil:
		text = "gateway " + *t.Gateway + " of " + string(*t.Cluster)
	case t.Cluster != nil:
		text = "cluster " + string(*t.Cluster)
	case t.Link != nil:
		text = "link " + string(t.Link.From) + " to " + string(t.Link.To)
	}
	if t.ControlPlane != nil {
		text = *t.ControlPlane + " of the operators in " + text
	}
	for i := 0; t.Except != nil && i < len(*t.Except); i++ {
		text += ", without " + federation.ServiceName((*t.Except)[i]).String()
	}
	if t.Service != nil {
		text = "service " + t.Service.Namespace + "/" + t.Service.Name + " in " + text
	}
	return text
}

// meansText names the means of a fault, and says what each does.
func meansText(all []string) string {
	does := map[federation.FaultMeans]string{
		federation.MeansSocketFilter: " (the kernel drops segments by a socket filter)",
		federation.MeansMinTTL:       " (the kernel drops segments by their TTL)",
		federation.MeansHeldBytes:    " (what arrives is acknowledged but not read)",
		federation.MeansInProcess:    " (a gateway resets, refuses, delays or answers calls)",
	}
	var out []string
	for _, means := range all {
		out = append(out, means+does[federation.FaultMeans(means)])
	}
	return strings.Join(out, ", ")
}

// micros formats microseconds. A reading has 0 for an event that did not happen.
func micros(us int64) string {
	if us == 0 {
		return "–"
	}
	return fmt.Sprintf("%d ms", max(1, (us+500)/1000))
}

// rehearsed returns the spec of the last run. A stored status may lack it.
func rehearsed(d *api.FailoverDrill) api.DrillRehearsal {
	if r := d.Status.Rehearsed; r != nil {
		return *r
	}
	return api.DrillRehearsal{Target: d.Spec.Target, Fault: d.Spec.Fault, Duration: *d.Spec.Duration, Objectives: d.Spec.Objectives}
}

// Unit names what the last run has measured, in the plural.
func Unit(d *api.FailoverDrill) string {
	target, fault := d.Spec.Target, d.Spec.Fault
	if r := d.Status.Rehearsed; r != nil {
		target, fault = r.Target, r.Fault
	}
	spec := federation.DrillSpec{Fault: federation.Fault{Kind: federation.FaultKind(fault.Type)}}
	if s := target.Service; s != nil {
		spec.Target.Service = federation.ServiceName{Namespace: s.Namespace, Name: s.Name}
	}
	return drill.Unit(spec)
}

// faultText is a fault's type, with the share of the calls where Error or Hang spares some.
func faultText(f api.DrillFault) string {
	if federation.FaultKind(f.Type).Brownout() && f.Percent != nil && *f.Percent < 100 {
		return fmt.Sprintf("%s of %d%% of the calls", f.Type, *f.Percent)
	}
	return f.Type
}

// Markdown is a report for people. It links to the plot at the given URL or path, unless that is "".
func Markdown(d *api.FailoverDrill, plot string) string {
	s, unit := d.Status, Unit(d)
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("# Drill %s: %s\n", d.Name, s.Phase)
	line("%s: %s.\n", s.Reason, literal(s.Message))
	if rehearsed(d).ChecksOnly {
		line("The checks were for the standbys of %s.", Target(rehearsed(d).Target))
		b.WriteString(evidenceTables(s.Readings))
		trend(line, s)
		return b.String()
	}
	line("| | |\n|---|---|")
	line("| what failed | %s |", Target(rehearsed(d).Target))
	line("| how | %s for %s |", faultText(rehearsed(d).Fault), rehearsed(d).Duration.Duration)
	if rehearsed(d).LocalCallers {
		line("| for whom | also the callers inside the target |")
	}
	if len(s.Means) > 0 {
		line("| means | %s |", meansText(s.Means))
	}
	if s.StartTime != nil {
		line("| when | %s, coordinated by %s |", s.StartTime.UTC().Format(time.RFC3339), s.Coordinator)
	}
	line("| objectives | %s |", objectives(rehearsed(d).Objectives, s.MissedObjectives, unit))
	line("| %s during the fault | %d, of which %d failed |", unit, s.Connections, s.Failed)
	line("| recovery | %s |\n", cmp.Or(s.Recovery, "–"))
	if len(s.Readings) > 0 {
		line("Times are measured from the start of the fault, on each client gateway's own clock.\n")
		line("| clients in | service | served by | detected | decided | active | first success | steady | %s | failed | slow | then p99 | failback | failed | stall |", strings.TrimPrefix(unit, "new "))
		line("|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|")
	}
	for _, r := range s.Readings {
		line("| %s | %s | %s → %s | %s | %s | %s | %s | **%s** | %d | %d | %d | %s | %s | %d | **%s** |", r.Client, r.Service, cmp.Or(r.From, "–"), cmp.Or(r.To, "–"),
			micros(r.DetectedUS), micros(r.DecidedUS), micros(r.ActiveUS), micros(r.FirstSuccessUS), micros(r.SteadyUS), r.Connections, r.Failed, r.Slow,
			micros(r.LatencyUS), micros(r.FailbackUS), r.FailbackFailed, micros(r.StallUS))
	}
	for _, l := range s.Loads {
		switch {
		case l.Percent == nil:
			line("\n%s took over %s; its load is not known.", l.Cluster, l.Service)
		case *l.Percent > 100:
			line("\n**%s was over its capacity at %s: %d%%.**", l.Cluster, l.Service, *l.Percent)
		default:
			line("\n%s took over %s, and used at most %d%% of its capacity.", l.Cluster, l.Service, *l.Percent)
		}
	}
	if plot != "" {
		line("\n![How long %s took](%s)", unit, plot)
	}
	b.WriteString(evidenceTables(s.Readings))
	trend(line, s)
	return b.String()
}

// trend lists the runs, the newest first.
func trend(line func(string, ...any), s api.FailoverDrillStatus) {
	if len(s.History) == 0 {
		return
	}
	line("\n## Earlier runs\n\n| started | outcome | recovery | failed |\n|---|---|---|---|")
	for _, h := range s.History {
		recovery := micros(h.RecoveryUS)
		if h.NotRecovered != "" {
			recovery = "not recovered: " + h.NotRecovered
		}
		line("| %s | %s: %s | %s | %d of %d |", h.StartTime.UTC().Format(time.RFC3339), h.Phase, h.Reason, recovery, h.Failed, h.Connections)
	}
}

// objectives lists those of a run, and marks the ones that it has missed.
func objectives(o api.DrillObjectives, missed []string, unit string) string {
	var out []string
	add := func(name federation.DrillObjective, text string) {
		if slices.Contains(missed, string(name)) {
			text += " (**missed**)"
		}
		out = append(out, text)
	}
	if o.RecoveryTime != nil {
		add(federation.ObjectiveRecoveryTime, "recovery within "+o.RecoveryTime.Duration.String())
	} else if slices.Contains(missed, string(federation.ObjectiveRecoveryTime)) {
		add(federation.ObjectiveRecoveryTime, "recovery before the fault ends")
	}
	if o.MaxErrorRate != "" {
		add(federation.ObjectiveMaxErrorRate, "at most "+o.MaxErrorRate+" of the "+unit+" fail")
	}
	if o.Latency != nil {
		add(federation.ObjectiveLatency, unit+" within "+o.Latency.Duration.String()+" afterwards")
	}
	return cmp.Or(strings.Join(out, "; "), "none")
}
