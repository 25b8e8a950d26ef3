package diagnosis_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

var (
	noCause = diagnosis.Analysis{Cause: explain.CauseNone, Evidence: explain.EvidenceAsUsual, Facts: []diagnosis.Fact{diagnosis.Remark("0 of 50 calls failed.")}}
	healthy = diagnosis.Render(&noCause, diagnosis.Operator)
)

// tell completes an analysis, and words it for the state's audience.
func tell(s *diagnosis.State, a diagnosis.Analysis) explain.Diagnosis {
	if s.ForOwner {
		return diagnosis.Render(s.Complete(a), diagnosis.Owner)
	}
	return diagnosis.Render(s.Complete(a), diagnosis.Operator)
}

func serving(cluster federation.ClusterName) routing.Candidate {
	return routing.Candidate{Cluster: cluster, In: true, Share: 1000, Want: 1000, Reason: routing.ReasonHealthy, HealthKnown: true, Ready: 3, Total: 3}
}

func stateOf(candidates ...routing.Candidate) *diagnosis.State {
	return &diagnosis.State{Decision: &routing.Decision{Port: checkout, Consumer: self, Rule: "p", Candidates: candidates, Spill: routing.DefaultSpill}}
}

// reasons has the words for each reason of a candidate. A lasting rule is named only if it leaves no cluster.
var reasons = map[routing.Reason]struct {
	words   string
	lasting bool
}{
	routing.ReasonHealthy:          {},
	routing.ReasonHealthUnknown:    {}, // every new import has it for a moment, and it keeps no call from the cluster
	routing.ReasonDegraded:         {}, // it comes with evidence: see TestEachStateReachesTheSentence
	routing.ReasonPathDead:         {words: "link to us-east is down"},
	routing.ReasonRelayed:          {words: "link to us-east is down"},
	routing.ReasonPartitioned:      {words: "link to us-east is down"},
	routing.ReasonDraining:         {words: "gateways of us-east are shutting down"},
	routing.ReasonDrained:          {words: "us-east is drained"},
	routing.ReasonHeld:             {words: "us-east waits for a manual failback"},
	routing.ReasonTerminating:      {words: "pods in us-east terminate"},
	routing.ReasonRecordTooOld:     {words: "maxRecordAge"},
	routing.ReasonNoReadyEndpoints: {words: "us-east has no pod behind its Service"},
	routing.ReasonWithdrawn:        {words: "us-east has ended its export"},
	routing.ReasonNotMember:        {words: "us-east is not a member"},
	routing.ReasonHeadless:         {words: "Service in us-east is headless"},
	routing.ReasonTooFar:           {"maxAddedLatency", true},
	routing.ReasonForbidden:        {"residency rule", true},
	routing.ReasonNotActive:        {"no cluster is active", true},
	routing.ReasonAwaitingPolicy:   {"another copy of the data", true},
	routing.ReasonUnlisted:         {"unlisted: Never", true},
	routing.ReasonAccessDenied:     {"AccessPolicies of us-east", true},
}

func TestEachReasonOfRoutingIsNamed(t *testing.T) {
	source, err := parser.ParseFile(token.NewFileSet(), "../../decide/routing/decision.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(source, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok {
			name, isReason := strings.CutPrefix(spec.Names[0].Name, "Reason")
			if _, listed := reasons[routing.Reason(name)]; isReason && !listed {
				t.Errorf("the table lacks the reason %s", name)
			}
		}
		return true
	})
	for reason, want := range reasons {
		if want.words == "" {
			continue
		}
		out := routing.Candidate{Cluster: home, Reason: reason}
		beside := tell(stateOf(serving(standby), out), noCause)
		if want.lasting && !reflect.DeepEqual(beside, healthy) {
			t.Errorf("%s is intended, and got %q", reason, beside)
		}
		if !want.lasting && (beside.Cause != explain.CauseNone || !strings.Contains(beside.Finding, want.words) || !strings.HasSuffix(beside.Finding, "; calls go to us-west. 0 of 50 calls failed.")) {
			t.Errorf("%s beside a cluster that serves: %s: %q", reason, beside.Cause, beside)
		}
		if alone := tell(stateOf(out), noCause); !strings.HasPrefix(alone.Finding, "No cluster can take calls: ") || !strings.Contains(alone.Finding, want.words) || want.lasting && alone.Cause != explain.CauseNone {
			t.Errorf("%s alone: %s: %q", reason, alone.Cause, alone)
		}
		called := stateOf(out)
		if called.Called = true; tell(called, noCause).Cause == explain.CauseNone {
			t.Errorf("%s alone is no cause for a port that has had callers", reason)
		}
		refused := tell(stateOf(out), diagnosis.Analysis{Cause: explain.CauseRule, Failing: 1})
		if !strings.Contains(refused.Finding, want.words) || refused.Failing != 1 || refused.Next == "" {
			t.Errorf("%s with calls: %q", reason, refused)
		}
	}
}

func degradedBy(d federation.Degradation) func(*diagnosis.State, *routing.Candidate) {
	return func(_ *diagnosis.State, c *routing.Candidate) { c.Reason, c.Degraded = routing.ReasonDegraded, d }
}

// states are by the field of explain.Service or explain.Candidate that shows them below the sentence.
var states = []struct {
	field  string
	set    func(*diagnosis.State, *routing.Candidate)
	cause  explain.Cause
	begins string
}{
	{"Degraded", degradedBy(federation.Degradation{Symptom: federation.SymptomFailed, Here: 400}), explain.CauseUndecided, "The gateways count us-east as degraded: 40 % of calls failed in us-east"},
	{"Degraded", degradedBy(federation.Degradation{Symptom: federation.SymptomIdle, Needs: federation.NeedsMove}), explain.CauseNone, "The gateways count us-east as degraded"},
	{"Degraded", degradedBy(federation.Degradation{Symptom: federation.SymptomLoss}), explain.CauseNone, "The link to us-east loses or delays packets"},
	{"Degraded", degradedBy(federation.Degradation{Symptom: federation.SymptomCheck}), explain.CausePodsFail, "Pods in us-east fail the health check"},
	{"Degraded", func(s *diagnosis.State, c *routing.Candidate) {
		c.Degraded.Symptom, s.FailedAgo = federation.SymptomAbandoned, map[federation.ClusterName]time.Duration{home: 30 * time.Second}
	}, explain.CauseNone, "No call fails in us-east any more"},
	{"Ready", func(_ *diagnosis.State, c *routing.Candidate) { c.Ready = 1 }, explain.CauseNone, "Not all pods in us-east are ready: 1 of 3."},
	{"ErrorsPerMille", func(_ *diagnosis.State, c *routing.Candidate) {
		c.Errors = federation.Measure{Known: true, PerMille: 300}
	}, explain.CauseNone, "The pods in us-east refuse or reset"},
	{"Verdict", func(_ *diagnosis.State, c *routing.Candidate) { c.Verdict.Kind = federation.ControlPlaneDown }, explain.CauseNone, "The control plane of us-east is down"},
	{"Verdict", func(_ *diagnosis.State, c *routing.Candidate) {
		c.Reason, c.Verdict.Kind = routing.ReasonPathDead, federation.GatewayDown
	}, explain.CauseLinkFails, "No cluster can take calls: the gateways of us-east are down."},
	{"Shed", func(s *diagnosis.State, _ *routing.Candidate) { s.Decision.Shed = 100 }, explain.CauseNone, "The clusters lack capacity"},
	{"Advised", func(s *diagnosis.State, _ *routing.Candidate) { s.Decision.Advised = true }, explain.CauseNone, "Calls would move"},
	{"Waiting", func(s *diagnosis.State, _ *routing.Candidate) { s.Decision.Waiting = true }, explain.CauseNone, "A cluster has recovered"},
	{"Late", func(s *diagnosis.State, _ *routing.Candidate) { s.Late = &explain.Late{Share: 0.5} }, explain.CauseNone, "Responses are later"},
	{"Burn", func(s *diagnosis.State, _ *routing.Candidate) { s.Burn = &explain.Burn{Last5m: 88, Last1h: 20} }, explain.CauseNone, "The error budget burns: 88 times as fast"},
	{"HTTPRules", func(s *diagnosis.State, _ *routing.Candidate) { s.InvalidRoute = "r: why" }, explain.CauseRule, "Requests get status 500 by r: why."},
	{"Active", func(s *diagnosis.State, _ *routing.Candidate) { s.LeaseFault = "us-east is down" }, explain.CauseNone, "Only the active cluster may serve, and us-east is down."},
	{"Rule", func(s *diagnosis.State, _ *routing.Candidate) { s.PolicyMistake = "policy has a typo" }, explain.CauseNone, "The policy has a typo."},
	{"IgnoredExports", func(s *diagnosis.State, _ *routing.Candidate) { s.IgnoredExport = "why" }, explain.CauseNone, "An export is ignored: why."},
	{"Candidates", func(s *diagnosis.State, _ *routing.Candidate) { s.Unexported = standby }, explain.CauseNone, "The export in us-west has ended; calls go to us-east."},
	{"Steps", func(s *diagnosis.State, _ *routing.Candidate) { s.Stale = "The store is silent" }, explain.CauseNone, "The store is silent."},
}

// notInTheSentence says why the other fields need no state of their own.
var notInTheSentence = map[string]string{
	"they name the port or the cluster":                    "Service Port Protocol From Cluster Region Order",
	"they are settings":                                    "OnPartition MaxRecordAgeMS Mode Stays HTTP Entry Capacity InheritedAccess Settings",
	"they follow from a candidate's reason":                "Reason Goes Paused AccessDenied In Tier LastResort Via Held Share Want",
	"they are the figures of another state":                "Total Zones HealthKnown HealthAgeMS VerdictCause VerdictAgeMS DwellLeftMS LoadPerMille",
	"the diagnosis of the calls judges them":               "Answers Calls RTTMS Diagnosis Recorded",
	"calls move as the policy asks":                        "Moving Follows Behind",
	"it is about data, and slows or fails no call":         "ResidencyGaps",
	"it lasts for an upgrade, and would name a pod":        "IgnoreHTTPRules",
	"it is the answer to a question about a given request": "Request",
}

func TestEachStateReachesTheSentence(t *testing.T) {
	covered := map[string]bool{}
	for _, state := range states {
		s := stateOf(serving(home))
		state.set(s, &s.Decision.Candidates[0])
		if got := tell(s, noCause); got.Cause != state.cause || !strings.HasPrefix(got.Finding, state.begins) || got.Next == "" || got.Detail == "" || got.Failing != 0 {
			t.Errorf("%s: got %+v", state.field, got)
		}
		covered[state.field] = true
	}
	for _, fields := range notInTheSentence {
		for field := range strings.FieldsSeq(fields) {
			covered[field] = true
		}
	}
	for _, shown := range []reflect.Type{reflect.TypeFor[explain.Service](), reflect.TypeFor[explain.Candidate]()} {
		for _, field := range reflect.VisibleFields(shown) {
			if !covered[field.Name] {
				t.Errorf("explain shows %s.%s, which neither reaches the sentence nor has a reason not to", shown.Name(), field.Name)
			}
		}
	}
	if got := tell(stateOf(serving(home)), noCause); !reflect.DeepEqual(got, healthy) {
		t.Errorf("a healthy port got %q", got)
	}
}

func TestNoMixOfStatesHidesACauseOrIsCalledNone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, causes := stateOf(serving(home)), map[explain.Cause]bool{explain.CauseNone: true}
		for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(states)-1), 1, 5).Draw(t, "states") {
			states[i].set(s, &s.Decision.Candidates[0])
			causes[states[i].cause] = true
		}
		if got := tell(s, noCause); strings.Contains(got.Finding, "Healthy") || len(causes) == 1 && got.Cause != explain.CauseNone {
			t.Fatalf("got %+v", got)
		}
		felt := diagnosis.Analysis{Cause: explain.CausePodsHang, Failing: 0.5, Facts: []diagnosis.Fact{diagnosis.Remark("Pods hang.")}}
		if got := *s.Complete(felt); !reflect.DeepEqual(got, felt) {
			t.Fatalf("what the calls show became %+v", got)
		}
	})
}

func TestAnOwnersSentenceWithoutACauseHasNoFigures(t *testing.T) {
	for _, state := range states {
		s := stateOf(serving(home))
		s.ForOwner = true
		state.set(s, &s.Decision.Candidates[0])
		if got := tell(s, noCause); got.Cause == explain.CauseNone && got.Detail != "" && strings.ContainsAny(got.Finding, "0123456789") {
			t.Errorf("%s: %q would be rewritten all the time", state.field, got)
		}
	}
}

func TestAServiceWithoutPodsIsNamedThoughNoGatewayReports(t *testing.T) {
	unreported := new(diagnosis.Tracker).Observe(&diagnosis.Input{Now: time.Second, Self: self}).Of(checkout)
	if got := tell(stateOf(serving("us-east")), unreported); got.Cause != explain.CauseUndecided || got.Evidence != explain.EvidenceNoReports {
		t.Errorf("with pods: %+v", got)
	}
	got := tell(stateOf(routing.Candidate{Cluster: "us-east", Reason: routing.ReasonNoReadyEndpoints, HealthKnown: true}), unreported)
	if got.Cause != explain.CausePodsFail || !strings.HasPrefix(got.Finding, "No pod is ready") || !strings.Contains(got.Finding, "no gateway of") {
		t.Errorf("without pods: %+v", got)
	}
}
