package diagnosis_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestCallsToARemovedPortAreNamed(t *testing.T) {
	w, renumbered := newWorld(1), checkout
	w.play(time.Minute)
	renumbered.Port = 8080
	w.input.Decisions = map[federation.ServicePort]routing.Decision{renumbered: {Port: renumbered}}
	refused := table.RequestStats{Count: 5, Failed: 5}
	refused.Split.Calls[table.SourceRule] = 5
	s := stateOf(serving(home))
	after := func(d time.Duration, requests table.Requests) explain.Diagnosis {
		w.now, w.input.Requests = w.now+d, requests
		report := w.observe()
		s.Removed = report.Removed[checkout.Service]
		return tell(s, report.Report.Of(renumbered))
	}
	const still, gone = "Callers in eu-west still call port 80, which shop/checkout no longer has (it has 8080)", "shop/checkout no longer has port 80"
	calls := table.Requests{checkout: {"": refused}}
	wantSentence(t, after(2*time.Second, w.input.Requests), explain.CauseNone, gone) // these calls are from before the change
	wantSentence(t, after(2*time.Second, calls), explain.CauseRule, still)
	wantSentence(t, after(2*time.Second, nil), explain.CauseRule, still)
	s.Called = true
	wantSentence(t, after(2*time.Second, calls), explain.CauseNone, still)
	wantSentence(t, after(12*time.Second, nil), explain.CauseNone, gone, "no longer reach the gateways")
	if d := after(30*time.Minute, nil); d.Detail != "" {
		t.Errorf("half an hour after the last call: %s", d)
	}
	after(2*time.Second, calls)
	w.input.Decisions[checkout] = routing.Decision{Port: checkout}
	if d := after(2*time.Second, nil); d.Detail != "" {
		t.Errorf("with the port back: %s", d)
	}
}

func TestAFewLongResponsesAreTold(t *testing.T) {
	w := newWorld(1)
	if d := w.last(time.Minute); !strings.HasPrefix(d.Finding, "Healthy. 0 of ") {
		t.Errorf("with short responses: %s", d)
	}
	w.faults.body = 500 * time.Millisecond
	d := w.last(2 * time.Second)
	wantSentence(t, d, explain.CauseNone, "Healthy, as far as gateways can tell. Time passes after responses have begun", "a tenth of the calls last ")
	slow := serving(home)
	slow.Degraded = federation.Degradation{Symptom: federation.SymptomSlow, Here: 160, Limit: 300 * time.Millisecond, Needs: federation.NeedsMove}
	wantSentence(t, tell(stateOf(slow), w.observe().Report.Of(checkout)), explain.CauseNone, "16 % of calls took longer than 300ms in us-east; calls move for this only if the RoutingPolicy has `degraded: Move`", ". Time passes after responses have begun")
}

func TestAPortThatIsNotReadSaysWhatIsUnseen(t *testing.T) {
	for protocol, want := range map[federation.Protocol]string{"": "On a plain TCP port gateways count connections", federation.UDP: "On a UDP port gateways count flows"} {
		w, port, stats := newWorld(1), checkout, table.RequestStats{Count: 1}
		port.Protocol = protocol
		stats.Split.Gateways.Observe(time.Millisecond)
		w.input.Decisions[port] = routing.Decision{Port: port, Candidates: []routing.Candidate{serving(home)}}
		w.now, w.input.Requests = time.Minute, table.Requests{port: {home: stats}}
		wantSentence(t, w.observe().Of(port), explain.CauseNone, "Healthy, as far as gateways can tell. "+want, "cannot see the errors inside them. 0 of 1 ")
	}
}

func TestAClusterThatCallsHaveLeftKeepsItsKindOfFailure(t *testing.T) {
	w := newWorld(1)
	w.play(time.Minute)
	stats := table.RequestStats{Count: 1, Failed: 1}
	stats.Split.Calls[table.SourcePod], stats.Outcomes.Calls[table.ErrorStatus] = 1, 1
	stats.Outcomes.Statuses.Add(http.StatusInternalServerError, 1)
	moved := table.Requests{checkout: {standby: w.input.Requests[checkout][home]}}
	w.input.Requests[checkout][home] = stats
	wantSentence(t, w.observe().Of(checkout), explain.CausePodsFail, "fail with 500")
	evidence := federation.Degradation{Symptom: federation.SymptomFailed, Here: 1000, Moved: 1000, Other: standby}
	w.input.Decisions[checkout].Candidates[0].Degraded, w.input.Requests = evidence, moved
	target := table.DegradedTarget{Port: checkout, Cluster: home, Degradation: evidence, FailedAgo: 19 * time.Second}
	w.now += 10 * time.Second
	wantSentence(t, w.observe(target).Of(checkout), explain.CausePodsFail, "Pods in us-east fail with 500: ", "go elsewhere")
	w.now += time.Minute // a later failure may be of another kind
	wantSentence(t, w.observe(target).Of(checkout), explain.CausePodsFail, "Pods in us-east fail: ")
}
