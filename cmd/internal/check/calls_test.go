package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestOnlyFailuresThatNobodyHasAskedForChangeTheExitCode(t *testing.T) {
	for name, c := range map[string]struct {
		diagnosis explain.Diagnosis
		status    Status
		advisory  bool
	}{
		"most calls fail": {explain.Diagnosis{Cause: explain.CauseGateways, Failing: 0.99}, Failed, false},
		"some fail":       {explain.Diagnosis{Cause: explain.CausePodsFail, Failing: 0.1}, Warning, false},
		"they are slow":   {explain.Diagnosis{Cause: explain.CauseLinkSlow}, Warning, true},
		"they get 401":    {explain.Diagnosis{Cause: explain.CausePodsReject, Advisory: true}, Warning, true},
		"by a drill":      {explain.Diagnosis{Cause: explain.CausePodsFail, Failing: 1, Drill: "x"}, Warning, true},
		"by a policy":     {explain.Diagnosis{Cause: explain.CauseDenied, Failing: 1}, Warning, true},
	} {
		f := healthy(2)
		c.diagnosis.Finding, c.diagnosis.Next = "The cause.", "The step."
		f.Status.Value.Services[0].Diagnosis, f.Status.Value.Services[0].Answers = &c.diagnosis, &explain.Answers{Calls: 10}
		report := Judge(f)
		if got := report.Results(c.status); report.Status != c.status || len(got) != 1 || got[0].Check != "calls" || got[0].Advisory != c.advisory {
			t.Errorf("%s: got %+v", name, got)
		}
		if !slices.Equal(report.Diagnoses, []string{"The cause. The step."}) {
			t.Errorf("%s: the report begins with %q", name, report.Diagnoses)
		}
	}
}

func TestASlowLinkIsNotOKAndNamesItsDrill(t *testing.T) {
	f := healthy(2)
	status := &f.Status.Value
	peer := status.Members[1].Name
	status.Matrix = append(status.Matrix, explain.Leg{From: status.Cluster, To: peer, State: "Up", RTTMS: 216, UsualMS: 65})
	status.Drills = []explain.RunningDrill{{Name: "x", Fault: "a delay", EndsAt: time.Date(2027, 1, 4, 14, 4, 30, 0, time.UTC), Links: []string{peer}}}
	report := Judge(f)
	want := []string{"warning link-slow: *216.0 ms, usually 65.0*the drill `x` injects a delay until 14:05 UTC", "warning drill: *drill abort x"}
	if got := findings(t, report); !slices.EqualFunc(got, want, matches) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
	if slices.ContainsFunc(report.Results(OK), func(r Result) bool { return strings.HasPrefix(r.Message, pair{status.Cluster, peer}.String()) }) {
		t.Error("the link is also ok")
	}
}

func TestLostWritesAndUnknownCallersAreNamedWithTheirCause(t *testing.T) {
	f := healthy(2)
	f.Status.Value.LeaseLost, f.Status.Value.CallersUnknown = true, "listing pods: Too Many Requests"
	want := []string{"failed leader: *delays or refuses writes*webhook*", "failed caller-identity: rules that name callers refuse*Too Many Requests*"}
	if got := findings(t, Judge(f)); !slices.EqualFunc(got, want, matches) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestABurningErrorBudgetIsOneAdvisoryForAService(t *testing.T) {
	f := healthy(2)
	services := &f.Status.Value.Services
	(*services)[0].Burn = &explain.Burn{Last5m: 88, Last1h: 20}
	*services = slices.Insert(*services, 1, (*services)[0])
	report := Judge(f)
	if got := findings(t, report); len(got) != 1 || !matches(got[0], "warning error-budget: the error budget of shop/checkout burns 88 times as fast") || !report.Results(Warning)[0].Advisory {
		t.Errorf("got %q", got)
	}
}
