package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// failingFrom is the part of a port's calls from which their failure fails the check.
const failingFrom = 0.5

// advisory marks a warning as one that never changes the exit code.
func advisory(r Result) Result {
	r.Advisory = r.Status == Warning
	return r
}

func portOf(s *explain.Service) string {
	return federation.ServicePort{Port: s.Port, Protocol: s.Protocol}.PortText()
}

// checkCalls has a result for each root of calls that are slow or fail. Only failures that nobody has asked for can change the exit code.
func checkCalls(j judge) []Result {
	var troubled []*explain.Service
	for i := range j.Status.Value.Services {
		s := &j.Status.Value.Services[i]
		if !j.leaderless && j.concerns(s.Service) && s.Troubled() {
			troubled = append(troubled, s)
		}
	}
	return bounded(calls, byRoot(troubled))
}

func callsResult(s *explain.Service) Result {
	d, report := s.Diagnosis, calls.warn
	intended := d.Drill != "" || d.Cause == explain.CauseDenied
	if d.Failing >= failingFrom && !intended {
		report = calls.fail
	}
	result := report("%s:%s: %s", s.Service, portOf(s), d.Finding).fix("%s", cmp.Or(d.Next, "Run `causewayctl explain`."))
	if d.Failing == 0 || intended {
		result = advisory(result)
	}
	return result
}

// checkErrorBudgets has a result for each service whose budget burns. It is advisory, because a burn outlasts its fault by minutes.
func checkErrorBudgets(j judge) (out []Result) {
	var last string
	for i := range j.Status.Value.Services {
		if s := &j.Status.Value.Services[i]; s.Burn != nil && s.Service != last && !j.leaderless && j.concerns(s.Service) {
			last = s.Service // its ports share the budget
			out = append(out, advisory(errorBudget.warn("the error budget of %s burns %s", s.Service, s.Burn).
				fix("`causewayctl explain %s` says whether calls still fail or are late. Until the burn slows, rollouts wait and drills are refused.", s.Service)))
		}
	}
	return bounded(errorBudget, out)
}

func checkResidencyGaps(j judge) (out []Result) {
	for _, gap := range j.Status.Value.ResidencyGaps {
		if j.concerns(gap.Caller) {
			out = append(out, advisory(residencyGap.warn("%s", gap).fix("If those calls carry the same data, give %s the same rule.", gap.Service)))
		}
	}
	return bounded(residencyGap, out)
}

// checkCallerIdentity has a result only while the leader cannot tell the gateways which pod has which address.
func checkCallerIdentity(j judge) []Result {
	why := j.Status.Value.CallersUnknown
	if why == "" {
		return nil
	}
	return []Result{callerIdentity.fail("rules that name callers refuse this cluster's pods, unless another operator replica can still watch them: %s", why).
		fix("Let the operators list and watch pods. If the API server answers 429, give them a priority level of their own: docs/reference/resilience.md#the-api-server-is-slow-or-lost")}
}

func checkDrills(j judge) (out []Result) {
	for _, d := range j.Status.Value.Drills {
		out = append(out, advisory(runningDrill.warn("%s", d).fix("Wait for its end, or run `causewayctl drill abort %s`.", d.Name)))
	}
	return bounded(runningDrill, out)
}

// slowLinks has a result for each link from this cluster that is up, and much slower than usual.
func slowLinks(j judge) (out []Result) {
	for _, l := range j.Status.Value.Matrix {
		if l.From != j.Status.Value.Cluster || l.UsualMS == 0 {
			continue
		}
		fix := fmt.Sprintf("Look for congestion or a longer route between %s and %s.", l.From, l.To)
		if i := slices.IndexFunc(j.Status.Value.Drills, func(d explain.RunningDrill) bool { return slices.Contains(d.Links, l.To) }); i >= 0 {
			fix = fmt.Sprintf("None is needed: %s.", j.Status.Value.Drills[i])
		}
		out = append(out, advisory(linkSlow.warn("%s: slow: round trip %.1f ms, usually %.1f", pair{l.From, l.To}, l.RTTMS, l.UsualMS).fix("%s", fix)))
	}
	return out
}

// afterShortage replaces the fixes of links that do not work while this cluster's gateways lack CPU: those miss their heartbeats.
func afterShortage(j judge, links []Result) []Result {
	for i := 0; j.ShortOfCPU() && i < len(links); i++ {
		if r := &links[i]; r.Status == Failed || r.Status == Warning {
			r.Fix = "First repair `gateway-cpu` above: gateways that are short of CPU miss heartbeats. Then check again."
		}
	}
	return links
}
