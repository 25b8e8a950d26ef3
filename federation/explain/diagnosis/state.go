package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// maxFacts bounds the states that one diagnosis names, and the clusters in each.
const maxFacts = 3

// State is what the control plane knows of an imported port without looking at its calls. Texts are clauses.
type State struct {
	Decision *routing.Decision
	// Called says that the port has had a call in the last day.
	Called bool
	// FailedAgo has the age of the latest failed try at each degraded cluster that has had none lately.
	FailedAgo map[federation.ClusterName]time.Duration
	Drills    []explain.RunningDrill
	Late      *explain.Late
	// InvalidRoute says why a rule answers with status 500, and LeaseFault why the active cluster has no lease.
	InvalidRoute, LeaseFault string
	// PolicyMistake names a policy and what is wrong with it, and IgnoredExport the rule that forbids an export.
	PolicyMistake, IgnoredExport string
	// Unexported is a cluster that has lately served calls, and no longer exports the port.
	Unexported federation.ClusterName
	// Removed is another port of the service.
	Removed RemovedPort
	// Stale says why this cluster's routes or endpoints may be out of date.
	Stale string
	// ForOwner leaves out what changes often or concerns all services, since each change is a write to the ServiceImport.
	ForOwner bool
}

// fact is one state that is worth naming.
type fact struct {
	detail  explain.Detail
	cluster federation.ClusterName
	// cause is set if a call would fail.
	cause explain.Cause
	// text is a sentence without its full stop. figures are a clause that may follow it.
	text, figures, next string
}

// Tell completes the diagnosis of a port's calls. A state accounts for refused calls, and it is named where the calls show nothing.
func (s *State) Tell(d explain.Diagnosis) explain.Diagnosis {
	if unready, is := s.unready(d); is {
		return unready
	}
	if d.Cause != explain.CauseNone {
		return s.account(d)
	}
	facts := s.facts()
	if len(facts) == 0 {
		return d
	}
	if s.ForOwner {
		d.Finding = explain.AsUsual
	}
	first := facts[0]
	var sentences []string
	for _, f := range facts[:min(len(facts), maxFacts)] {
		if f.figures != "" && (!s.ForOwner || first.cause != "") {
			f.text += ": " + f.figures
		}
		sentences = append(sentences, f.text+".")
	}
	if first.cause != "" || first.detail == explain.DetailNoCluster {
		d.Cause, d.Finding = cmp.Or(first.cause, d.Cause), "" // calls that were as usual say nothing of the next one
	}
	d.Detail, d.Cluster, d.Finding, d.Next = first.detail, string(first.cluster), explain.LedBy(strings.Join(sentences, " "), d.Finding), first.next
	return d
}

// unready is for a port without a ready pod whose calls show no fault, or are unknown because no gateway reports them.
func (s *State) unready(d explain.Diagnosis) (_ explain.Diagnosis, is bool) {
	var unknown string
	if rest, found := strings.CutPrefix(d.Finding, noReports); found {
		d.Cause, unknown = explain.CauseNone, " Besides, no gateway"+rest
	}
	if d.Cause != explain.CauseNone {
		return d, false
	}
	d = OrNoReadyPod(d, s.Decision)
	d.Detail, d.Finding = explain.DetailNoCluster, d.Finding+unknown
	return d, d.Cause != explain.CauseNone
}

// account replaces what the gateways can only tell by its kind with the state behind it.
func (s *State) account(d explain.Diagnosis) explain.Diagnosis {
	if d.Failing == 0 || d.Drill != "" {
		return d
	}
	for _, f := range s.refusals() {
		unserved := f.detail == explain.DetailNoCluster
		byKind := d.Detail == "" || d.Detail == f.detail || d.Detail == explain.DetailNotServed && f.detail == explain.DetailActiveCluster
		if (d.Cause == explain.CauseRule || d.Cause == explain.CauseUndecided) && (byKind || unserved) || unserved && d.Cause == f.cause {
			d.Cause, d.Detail, d.Cluster, d.Next = cmp.Or(f.cause, explain.CauseRule), f.detail, string(f.cluster), f.next
			d.Finding = fmt.Sprintf("%s. %s of the calls failed in the last 10 s.", f.text, federation.WholePercent(d.Failing))
			break
		}
	}
	return d
}

// facts are in the order of their weight.
func (s *State) facts() []fact {
	facts := s.refusals()
	unserved := len(facts) > 0 && facts[0].detail == explain.DetailNoCluster
	if !unserved {
		facts = slices.Concat(facts, s.removedPort(), s.mistakes(), s.exporters(), s.moves())
	}
	if s.Stale != "" && !s.ForOwner {
		facts = append(facts, fact{detail: explain.DetailControlPlane, text: s.Stale, next: fmt.Sprintf("Run `causewayctl check` in %s.", s.Decision.Consumer)})
	}
	if i := slices.IndexFunc(facts, func(f fact) bool { return f.cause != "" }); i > 0 {
		facts = slices.Concat(facts[i:i+1], facts[:i], facts[i+1:])
	}
	return facts
}

// refusals are the states in which the gateways refuse calls.
func (s *State) refusals() (out []fact) {
	if f, unserved := s.noCluster(); unserved {
		out = append(out, f)
	}
	if s.InvalidRoute != "" {
		out = append(out, fact{
			detail: explain.DetailInvalidRoute, cause: explain.CauseRule,
			text: "Requests get status 500 by " + s.InvalidRoute, next: "Mend the route or its backend.",
		})
	}
	if active := s.Decision.Fence.Active; s.LeaseFault != "" {
		out = append(out, fact{
			detail: explain.DetailActiveCluster, cluster: active,
			text: "Only the active cluster may serve, and " + s.LeaseFault, next: fmt.Sprintf("Run `causewayctl check` in %s.", active),
		})
	}
	return out
}

// mistakes are in what people have written.
func (s *State) mistakes() (out []fact) {
	if s.PolicyMistake != "" {
		out = append(out, fact{detail: explain.DetailPolicy, text: "The " + s.PolicyMistake, next: "Correct the policy."})
	}
	if s.IgnoredExport != "" {
		out = append(out, fact{detail: explain.DetailExport, text: "An export is ignored: " + s.IgnoredExport, next: "Delete it, or allow it in spec.exporters."})
	}
	if s.Unexported != "" {
		out = append(out, fact{
			detail: explain.DetailExport, cluster: s.Unexported, text: fmt.Sprintf("The export in %s has ended%s", s.Unexported, s.goesTo()),
			next: fmt.Sprintf("If that is not intended, look for the Service and its ServiceExport in %s.", s.Unexported),
		})
	}
	return out
}

// moves are what the route as a whole does, or has yet to do.
func (s *State) moves() (out []fact) {
	d := s.Decision
	if d.Shed > 0 {
		out = append(out, fact{
			detail: explain.DetailShedding, text: "The clusters lack capacity, so calls are refused",
			figures: federation.WholePercent(float64(d.Shed)/1000) + " of new connections", next: "Add pods, or raise the policy's priority.",
		})
	}
	if s.Late != nil {
		out = append(out, fact{detail: explain.DetailLate, text: "Responses are later than the policy's objective", figures: s.Late.String(), next: "Compare the pods' own metrics with these times."})
	}
	if d.Advised {
		out = append(out, fact{detail: explain.DetailMovePending, text: "Calls would move, but the policy's mode is Advise", next: "Drain the cluster, or set the mode Automatic."})
	}
	if d.Waiting && !s.ForOwner {
		out = append(out, fact{detail: explain.DetailMovePending, text: "A cluster has recovered, and waits for the policy's dwell" + s.goesTo(), next: "Its calls return by themselves."})
	}
	return out
}
