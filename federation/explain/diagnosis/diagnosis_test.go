package diagnosis_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

type blame struct {
	cause   explain.Cause
	cluster federation.ClusterName
}

// injections draw a fault that a caller of the world would notice.
var injections = map[blame]func(*rapid.T, *world){
	{explain.CausePodsSlow, home}: func(t *rapid.T, w *world) {
		w.faults.slowShare, w.faults.slow = rapid.Float64Range(0.8, 1).Draw(t, "slow"), 10*w.pod+millis(t, "slower", 100, 2000)
	},
	{explain.CausePodsHang, home}: func(t *rapid.T, w *world) { w.faults.hang = rapid.Float64Range(0.7, 1).Draw(t, "hang") },
	{explain.CausePodsFail, home}: func(t *rapid.T, w *world) { w.faults.fail = rapid.Float64Range(0.5, 1).Draw(t, "fail") },
	{explain.CauseLinkSlow, home}: func(t *rapid.T, w *world) { w.faults.delay = w.rtt + millis(t, "delay", 30, 1000) },
	{explain.CauseLinkLossy, home}: func(t *rapid.T, w *world) {
		w.faults.loss, w.rate = rapid.Float64Range(0.15, 0.3).Draw(t, "loss"), max(w.rate, 10)
	},
	{explain.CauseGateways, self}: func(t *rapid.T, w *world) { w.faults.own = 3*w.pod + millis(t, "own lag", 100, 1000) },
	{explain.CauseGateways, home}: func(t *rapid.T, w *world) { w.faults.peer = 3*w.pod + millis(t, "peer's lag", 100, 1000) },
	{explain.CauseDenied, home}:   func(t *rapid.T, w *world) { w.faults.deny = rapid.Float64Range(0.5, 0.7).Draw(t, "deny") },
}

func blameOf(d explain.Diagnosis) blame { return blame{d.Cause, federation.ClusterName(d.Cluster)} }

func TestFaultsGetTheirCauseAndNoOther(t *testing.T) {
	kinds := slices.SortedFunc(maps.Keys(injections), func(a, b blame) int {
		return strings.Compare(string(a.cause)+string(a.cluster), string(b.cause)+string(b.cluster))
	})
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		w.play(time.Duration(rapid.IntRange(60, 120).Draw(t, "healthy seconds")) * time.Second)
		injected := rapid.SliceOfNDistinct(rapid.SampledFrom(kinds), 1, 2, func(b blame) blame { return b }).Draw(t, "faults")
		for _, b := range injected {
			injections[b](t, w)
		}
		during := w.play(60 * time.Second)
		if !slices.ContainsFunc(during[:10], func(d explain.Diagnosis) bool { return slices.Contains(injected, blameOf(d)) }) {
			t.Fatalf("no cause within 20 s: %s", during[9])
		}
		w.faults = faults{}
		after := w.play(30 * time.Second)
		for _, d := range append(during, after...) {
			if d.Cause != explain.CauseNone && d.Cause != explain.CauseUndecided && !slices.Contains(injected, blameOf(d)) {
				t.Fatalf("a wrong cause: %s", d)
			}
		}
		if d := after[len(after)-1]; d.Cause != explain.CauseNone {
			t.Fatalf("30 s after the repair: %s", d)
		}
	})
}

func TestHealthyServicesGetNoCause(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		if rapid.Bool().Draw(t, "long polls") {
			w.polls, w.pollTime, w.pollsAnswered = rapid.Float64Range(0.01, 1).Draw(t, "polls"), millis(t, "poll", 1000, 90_000), rapid.Bool().Draw(t, "answered")
		}
		mostlyUnanswered, answered := w.polls > 0.5 && !w.pollsAnswered, false
		for i := range 6 * time.Minute / diagnosis.Interval {
			d := w.step()
			seen := w.input.Requests[checkout][home] // by chance, the first calls may all be polls
			answered = answered || uint64(seen.Count) > uint64(seen.Split.Unanswered)
			if d.Cause != explain.CauseNone && (d.Cause != explain.CauseUndecided || answered && !mostlyUnanswered) {
				t.Fatalf("in step %d: %s", i, d)
			}
		}
	})
}

func wantSentence(t *testing.T, d explain.Diagnosis, cause explain.Cause, texts ...string) {
	t.Helper()
	if d.Cause != cause || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(d.String(), text) }) {
		t.Errorf("got %s: %s\nwant %s with %q", d.Cause, d, cause, texts)
	}
}

func TestADrillIsNamedForItsOwnKindOfFault(t *testing.T) {
	w := newWorld(1)
	run := federation.DrillRun{Run: "1", Phase: federation.DrillBaseline, DrillSpec: federation.DrillSpec{
		Target: federation.DrillTarget{Region: "east"}, Fault: federation.Fault{Kind: federation.FaultDelay, Delay: 150 * time.Millisecond}, Duration: 4 * time.Minute,
	}}
	w.input.DrillRuns = map[string]federation.DrillRun{"x": run}
	w.play(30 * time.Second)
	run.Phase, w.faults.delay = federation.DrillInjected, 150*time.Millisecond
	w.input.DrillRuns["x"] = run
	wantSentence(t, w.last(20*time.Second), explain.CauseLinkSlow,
		"Slow on the link to us-east: 197 ms, usually 70 ms.", "Pods answer in 21 ms, as usual. The drill `x` causes this until 14:05 UTC.", "causewayctl drill abort x")
	if drills := w.observe().Drills; len(drills) != 1 || !slices.Equal(drills[0].Links, []string{"us-east"}) {
		t.Errorf("running drills: %v", drills)
	}

	w.faults.fail = 1
	if d := w.last(10 * time.Second); d.Cause != explain.CausePodsFail || d.Drill != "" {
		t.Errorf("pods that really fail are put down to the drill: %s", d)
	}
	w.faults.fail = 0
	w.play(20 * time.Second)
	w.input.DrillRuns, w.faults.delay = nil, 0
	wantSentence(t, w.step(), explain.CauseLinkSlow, "its fault has ended")
}

func TestWhatNoGatewayHasMeasuredIsUnknown(t *testing.T) {
	w := newWorld(1)
	w.untold = true
	wantSentence(t, w.last(30*time.Second), explain.CauseNone, "pod unknown")
	w.faults = faults{slow: time.Second, slowShare: 1}
	wantSentence(t, w.last(20*time.Second), explain.CauseUndecided, "do not tell their own time")

	w.input.Requests = table.Requests{checkout: {home: {Count: 100, Failed: 60}}} // failures without a source
	wantSentence(t, w.observe().Of(checkout), explain.CauseUndecided, "60 of 100 calls failed", "do not tell who")
}

func TestLongPollsThatBeginLaterAreNoHang(t *testing.T) {
	w := newWorld(1)
	w.play(time.Minute)
	w.rate, w.polls, w.pollTime = 2*w.rate, 0.5, 3*time.Second
	wantSentence(t, w.last(20*time.Second), explain.CauseUndecided, "may be long polls")
}

func TestAHangThatEndsIsNeverCalledSlow(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed)
		w.rate, w.sigma, w.pod, w.rtt = 4, 1, time.Millisecond, time.Millisecond
		w.play(time.Minute)
		w.faults = faults{hang: 0.7, own: 100 * time.Millisecond}
		seen := w.play(time.Minute)
		w.faults = faults{}
		for _, d := range append(seen, w.play(30*time.Second)...) {
			if d.Cause == explain.CausePodsSlow {
				t.Fatalf("seed %d: %s", seed, d)
			}
		}
	}
}

func TestPacketLossIsNotLearnedBeforeItIsFound(t *testing.T) {
	for seed := range uint64(30) {
		w := newWorld(seed)
		w.rate, w.sigma, w.pod, w.rtt = 3, 1, time.Millisecond, time.Millisecond
		w.play(time.Minute)
		w.faults.loss, w.rate = 0.15, 10
		if d := w.last(20 * time.Second); blameOf(d) != (blame{explain.CauseLinkLossy, home}) {
			t.Errorf("seed %d: %s", seed, d)
		}
	}
}

func TestLastingPacketLossBecomesUsual(t *testing.T) {
	w := newWorld(1)
	w.play(time.Minute)
	w.faults.loss = 0.15
	wantSentence(t, w.last(29*time.Minute), explain.CauseLinkLossy)
	wantSentence(t, w.last(3*time.Minute), explain.CauseNone)
}

func TestAChangeBecomesUsual(t *testing.T) {
	w := newWorld(1)
	w.play(time.Minute)
	w.faults = faults{slow: 300 * time.Millisecond, slowShare: 1, delay: 100 * time.Millisecond}
	wantSentence(t, w.last(29*time.Minute), explain.CausePodsSlow, "usually 21 ms")
	wantSentence(t, w.last(3*time.Minute), explain.CauseNone, "pod 3")
	if points := len(w.observe().History[checkout]); points != 180 {
		t.Errorf("the history has %d points", points)
	}
}

func TestOldEvidenceSaysItsAge(t *testing.T) {
	w := newWorld(1)
	w.play(time.Minute)
	evidence := federation.Degradation{Symptom: federation.SymptomFailed, Here: 1000, Moved: 1000, Other: standby}
	w.input.Decisions[checkout].Candidates[0].Degraded = evidence
	w.input.Requests[checkout] = map[federation.ClusterName]table.RequestStats{standby: w.input.Requests[checkout][home]}
	failed := func(ago time.Duration) explain.Diagnosis {
		return w.observe(table.DegradedTarget{Port: checkout, Cluster: home, Degradation: evidence, FailedAgo: ago}).Of(checkout)
	}
	wantSentence(t, failed(15*time.Second), explain.CausePodsFail, "100 % of calls failed there, before retries, last 15s ago")
	wantSentence(t, failed(28*time.Second), explain.CauseNone, "100 % of the calls for us-east still go elsewhere")
	w.input.Requests, w.now = nil, w.now+3*time.Minute
	wantSentence(t, failed(3*time.Minute), explain.CauseNone, "Healthy. The last call from eu-west ended about 3m10s ago")
}

func TestCallsThatNeverEndAreAHang(t *testing.T) {
	w := newWorld(1)
	w.play(time.Minute)
	evidence := federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 1000}
	w.input.Decisions[checkout].Candidates[0].Degraded, w.input.Requests, w.now = evidence, nil, w.now+12*time.Second
	d := w.observe(table.DegradedTarget{Port: checkout, Cluster: home, Degradation: evidence, Open: 8}).Of(checkout)
	if wantSentence(t, d, explain.CausePodsHang, "Pods in us-east do not answer"); d.Failing < 0.5 {
		t.Errorf("only %.2f of the calls count as failing", d.Failing)
	}
}

func TestCallersThatLeaveStarvedGatewaysBlameThose(t *testing.T) {
	w := newWorld(1)
	w.play(time.Minute)
	stats := table.RequestStats{Count: 34}
	stats.Answers[federation.AnswerOK], stats.Answers[federation.AnswerAbandoned] = 34, 5000
	w.input.Requests[checkout] = map[federation.ClusterName]table.RequestStats{home: stats}
	w.input.Gateways[0].CPU = table.CPUReport{Millicores: 100, Waiting: 990}
	d := report{w.tracker.Observe(&w.input)}.Of(checkout)
	if wantSentence(t, d, explain.CauseGateways, "The gateways of eu-west are short of CPU", "5000 of 5034 callers left"); d.Failing < 0.99 {
		t.Errorf("only %.2f of the calls count as failing", d.Failing)
	}
}

func TestCallsThatHaveMovedNameWhatKeepsThemAway(t *testing.T) {
	for reason, cause := range map[routing.Reason]explain.Cause{
		routing.ReasonDrained: explain.CauseRule, routing.ReasonPathDead: explain.CauseLinkFails, routing.ReasonNoReadyEndpoints: explain.CausePodsFail,
	} {
		w, far := newWorld(1), newWorld(2)
		far.rtt = 140 * time.Millisecond
		w.play(time.Minute)
		far.play(time.Minute)
		candidates := w.input.Decisions[checkout].Candidates
		candidates[0].Share, candidates[0].Want, candidates[0].Reason, candidates[1].Share = 0, 0, reason, 1000
		w.input.Requests[checkout] = map[federation.ClusterName]table.RequestStats{standby: far.input.Requests[checkout][home]}
		wantSentence(t, w.observe().Of(checkout), cause, "Calls go to us-west, because us-east")
	}
}

func BenchmarkObserveAThousandPorts(b *testing.B) {
	w := newWorld(1)
	w.sigma = 1
	w.play(time.Minute)
	for i := range uint16(1000) {
		port, d := checkout, w.input.Decisions[checkout]
		port.Port = 1000 + i
		d.Port = port
		w.input.Decisions[port], w.input.Requests[port] = d, w.input.Requests[checkout]
	}
	for b.Loop() {
		w.now += diagnosis.Interval
		w.observe()
	}
}

func TestAnOperatorThatCannotSeeIsNamedFirst(t *testing.T) {
	w := newWorld(1)
	w.faults.fail = 1
	w.input.Members[home] = federation.Member{Name: home, APIServerLost: true, LeaseLost: true}
	wantSentence(t, w.last(20*time.Second), explain.CausePodsFail, "Pods in us-east fail")
	w.input.Members[home] = federation.Member{Name: home, APIServerLost: true}
	wantSentence(t, w.step(), explain.CauseAPIServer, "The operator of us-east cannot read its API server, so calls may go to pods that have gone. Pods in us-east fail")

	w.faults, w.input.CallersUnknown = faults{deny: 1}, true
	wantSentence(t, w.last(20*time.Second), explain.CauseAPIServer, "The operator of eu-west cannot watch its pods", "An AccessPolicy denies", "`causewayctl check` in eu-west")
}

func TestASilentOperatorIsNamedBeforeThePods(t *testing.T) {
	w := newWorld(1)
	w.faults.fail = 1
	for i := range w.input.Decisions[checkout].Candidates {
		w.input.Decisions[checkout].Candidates[i].Verdict.Kind = federation.ControlPlaneDown
	}
	wantSentence(t, w.last(20*time.Second), explain.CauseOperator, "The operator of us-east is silent", "Pods in us-east fail", "`causewayctl check` in us-east")
}

func TestAServiceWithoutAnyReadyPodHasACauseWithoutCallers(t *testing.T) {
	empty := routing.Candidate{Cluster: home, HealthKnown: true, Reason: routing.ReasonNoReadyEndpoints}
	for name, c := range map[string]struct {
		other routing.Candidate
		want  explain.Cause
	}{
		"none anywhere":    {empty, explain.CausePodsFail},
		"one elsewhere":    {routing.Candidate{HealthKnown: true, Ready: 1, In: true}, explain.CauseNone},
		"one that is held": {routing.Candidate{HealthKnown: true, Ready: 1}, explain.CauseNone},
		"nothing is known": {routing.Candidate{}, explain.CauseNone},
	} {
		got := tell(stateOf(empty, c.other), diagnosis.Analysis{Cause: explain.CauseNone})
		if named := strings.HasPrefix(got.Finding, "No pod is ready in any cluster"); named != (c.want == explain.CausePodsFail) || named && got.Cause != c.want || got.Failing != 0 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAChanceRunOfLongPollsIsNoFault(t *testing.T) {
	for name, c := range map[string]struct {
		seed          uint64
		rate          int
		pod, pollTime time.Duration
		sigma, polls  float64
		answered      bool
	}{
		"answered":   {0x2be, 4, 159 * time.Millisecond, 1004 * time.Millisecond, 0, 0.375, true},
		"unanswered": {0, 3, time.Millisecond, 1250 * time.Millisecond, 1, 0.3379449280910194, false},
	} {
		w := newWorld(c.seed)
		w.rate, w.pod, w.sigma, w.rtt = c.rate, c.pod, c.sigma, time.Millisecond
		w.polls, w.pollTime, w.pollsAnswered = c.polls, c.pollTime, c.answered
		for _, d := range w.play(6 * time.Minute) {
			if d.Cause != explain.CauseNone {
				t.Fatalf("%s: %s", name, d)
			}
		}
		w.faults.hang = 1
		wantSentence(t, w.last(20*time.Second), explain.CausePodsHang)
	}
}
