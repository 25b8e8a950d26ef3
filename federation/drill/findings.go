package drill

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/internal/destination"
)

// findings merges the findings of a finished run with the earlier ones, and drops those that are superseded. Failures
// are sorted first.
func (c change) findings(r federation.DrillRun, readings []federation.DrillReading) []federation.Finding {
	if r.Phase != federation.DrillPassed && r.Phase != federation.DrillFailed && r.Reason != ReasonStandbyFails {
		return r.Findings
	}
	var found []federation.Finding
	for _, one := range readings {
		for _, f := range append(ofCalls(r, one), ofChecks(one)...) {
			f.Service, f.At, f.UnderFault = one.Service, c.in.Wall.UTC(), one.Injected
			f.Pods = destination.PodsOf(c.in.Presence[f.Cluster].Moves, one.Service)
			f.After = c.watch.known.Failures(f.Service, f.Cluster)
			found = append(found, f)
		}
	}
	slices.SortStableFunc(found, strongestFirst)
	var out []federation.Finding
	for _, f := range append(found, r.Findings...) {
		if !slices.ContainsFunc(out, func(kept federation.Finding) bool { return replaces(kept, f) }) {
			out = append(out, f)
		}
	}
	slices.SortStableFunc(out, strongestFirst)
	return out[:min(len(out), federation.MaxDrillReadings)]
}

func replaces(kept, f federation.Finding) bool {
	return kept.Service == f.Service && kept.Cluster == f.Cluster && destination.Supersedes(kept, f)
}

// strongestFirst puts failures before passes, and those with writes before those without.
func strongestFirst(a, b federation.Finding) int {
	rank := func(f federation.Finding) int { return slices.Index([]bool{f.Failure != "", f.Writes, true}, true) }
	return rank(a) - rank(b)
}

func ofCalls(run federation.DrillRun, r federation.DrillReading) (out []federation.Finding) {
	compared := run.Phase != federation.DrillAborted && calledStandby(run.DrillSpec, r)
	for _, at := range r.Answers {
		worse := worseAt(r, at, destination.Allowed(run.DrillSpec.Objectives.Errors), clearly)
		served := at.Standby && at.Phase == federation.DrillInjected && at.Counts.Total() >= destination.FewAnswers
		switch {
		case worse.Text != "":
			out = append(out, federation.Finding{Cluster: at.Cluster, Evidence: federation.EvidenceCalls, Failure: worse.Text, Writes: worse.Writes})
		case compared && served:
			out = append(out, federation.Finding{Cluster: at.Cluster, Evidence: federation.EvidenceCalls, Writes: at.Writes[federation.AnswerOK] > 0})
		}
	}
	return out
}

func ofChecks(r federation.DrillReading) (out []federation.Finding) {
	for _, c := range r.Checks {
		if c.Fails() || !c.Pending && c.Sent > c.Failed {
			out = append(out, c.AsFinding())
		}
	}
	return out
}
