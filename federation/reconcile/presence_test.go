package reconcile

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

var rolled = federation.PolicyID{Origin: "us-west", Namespace: checkout.Namespace, Name: "p"}

// rolling is a state in which a policy for checkout is on its way.
func rolling(phase federation.RolloutPhase) policystore.State {
	s := stored()
	s.Policies = []*federation.Policy{{
		ID: rolled, PolicyVersion: federation.PolicyVersion{Generation: 2, Targets: []federation.ServiceName{checkout}},
		Rollout: &federation.RolloutPlan{Waves: []federation.Wave{{Clusters: []federation.ClusterName{"us-east"}}}},
	}}
	s.Rollouts = map[federation.PolicyID]federation.Rollout{rolled: {Policy: rolled, To: 2, Phase: phase}}
	return s
}

func TestCallsAreToldOnlyWhileTheirPolicyIsRolledOut(t *testing.T) {
	r := ready()
	second := federation.ServicePort{Service: checkout, Port: 81}
	r.follows("gw-1", map[federation.ServicePort]table.PortCalls{port: {Outcomes: 60, Failed: 3, Slowest: time.Second}})
	r.follows("gw-2", map[federation.ServicePort]table.PortCalls{port: {Outcomes: 40, Slowest: time.Millisecond}, second: {Outcomes: 9, Failed: 9, Slowest: time.Minute}})
	for phase, want := range map[federation.RolloutPhase][]federation.ServiceCalls{
		federation.RolloutProgressing: {{Service: checkout, Errors: federation.Measure{Known: true, PerMille: 30}, Latency: time.Second}},
		federation.RolloutPaused:      {{Service: checkout, Errors: federation.Measure{Known: true, PerMille: 30}, Latency: time.Second}},
		federation.RolloutCompleted:   nil, federation.RolloutRolledBack: nil, "": nil,
	} {
		r.store(rolling(phase))
		r.progress = progress{}
		p := r.step().Presence
		if d := cmp.Diff(want, p.Calls); d != "" {
			t.Errorf("%q:\n%s", phase, d)
		}
	}
}

// A region that is cut off measures nothing, and its own clients suffer most.
func TestWhoIsHurtByADrillIsToldThoughNothingIsMeasured(t *testing.T) {
	r := ready()
	r.follows("gw-1", map[federation.ServicePort]table.PortCalls{port: {Outcomes: 60, Failed: 60}, {Port: 80}: {Outcomes: 60}})
	if got := r.step().Presence.Calls; got != nil {
		t.Fatalf("told without a drill: %+v", got)
	}
	r.in.Drills.Involved = true
	want := []federation.ServiceCalls{{Service: checkout, Errors: federation.Measure{Known: true, PerMille: 1000}}}
	if d := cmp.Diff(want, r.step().Presence.Calls); d != "" {
		t.Error(d)
	}
}

func TestAMeasurementStandsForAWhile(t *testing.T) {
	r := ready()
	r.store(rolling(federation.RolloutProgressing))
	errors := func(failed uint32, now time.Duration) uint16 {
		r.now = now
		r.follows("gw-1", map[federation.ServicePort]table.PortCalls{port: {Outcomes: 100, Failed: failed}})
		return r.step().Presence.Calls[0].Errors.PerMille
	}
	first := errors(1, time.Second)
	if again := errors(2, 2*time.Second); again != first {
		t.Errorf("a second later it is %d, not %d", again, first)
	}
	if next := errors(2, time.Second+measureEvery); next != 20 || first != 10 {
		t.Errorf("then it is %d after %d", next, first)
	}
}

func TestAppliedWaitsForEveryConnectedGateway(t *testing.T) {
	r := ready()
	s := stored()
	s.ContentRevision = 10
	r.store(s)
	r.step()
	r.follows("gw-1", nil)
	r.follows("gw-2", nil)
	r.step()
	if got := r.step().Presence.Applied; got != 10 {
		t.Fatalf("both gateways have followed: %d", got)
	}
	s.ContentRevision = 11
	s.Exports = nil
	r.store(s)
	r.step()
	r.follows("gw-1", nil)
	if got := r.step().Presence.Applied; got != 10 {
		t.Errorf("one gateway has not followed: %d", got)
	}
	r.follows("gw-2", nil)
	if got := r.step().Presence.Applied; got != 11 {
		t.Errorf("both have: %d", got)
	}
}

// Gateways are always one table behind when endpoints change all the time.
func TestAppliedMovesOnThoughTablesChangeFasterThanGatewaysReport(t *testing.T) {
	r := ready()
	s := stored()
	r.follows("gw-1", nil)
	for i := range uint64(10) {
		s.ContentRevision = 10 + i
		r.store(s)
		r.step()
		before := r.routes.table.Version
		r.routes.sequence++
		r.routes.table.Version.Sequence++
		r.report(table.GatewayReport{Instance: "gw-1", Applied: before})
		if got := r.step().Presence.Applied; i > 1 && got < 10+i-2 {
			t.Fatalf("with revision %d in force everywhere it says %d", 10+i-1, got)
		}
	}
}

func TestACoordinatorReadsClientsBeforeEndpoints(t *testing.T) {
	r := ready()
	s := rolling(federation.RolloutProgressing)
	s.Presence = map[federation.ClusterName]federation.Presence{"us-east": {
		Calls: []federation.ServiceCalls{{Service: checkout, Errors: federation.Measure{Known: true, PerMille: 10}, Latency: time.Second}},
	}, "us-west": {Calls: []federation.ServiceCalls{{Service: checkout}}}}
	r.store(s)
	record := func(perMille uint16) map[federation.ServicePort]federation.HeldRecord {
		return map[federation.ServicePort]federation.HeldRecord{port: {HealthRecord: federation.HealthRecord{Errors: federation.Measure{Known: true, PerMille: perMille}, Version: federation.Version{Epoch: 2, Sequence: 9}}}}
	}
	r.health.records = map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{"us-east": record(500), "us-west": record(20)}
	version := federation.Version{Epoch: 7, Sequence: 1}
	want := map[rollout.Spot]rollout.Reading{
		{Cluster: "us-east", Service: checkout}: {Errors: federation.Measure{Known: true, PerMille: 10}, Latency: time.Second, Version: version},
		{Cluster: "us-west", Service: checkout}: {Errors: federation.Measure{Known: true, PerMille: 20}, Version: version},
	}
	if d := cmp.Diff(want, r.RolloutInputs(r.in, 0).Readings); d != "" {
		t.Error(d)
	}
	spot := rollout.Spot{Cluster: "us-west", Service: checkout}
	if again := r.RolloutInputs(r.in, time.Second).Readings[spot]; again.Version != version {
		t.Errorf("a second later it is a new measurement: %v", again.Version)
	}
	if same := r.RolloutInputs(r.in, measureEvery).Readings[spot]; !same.Version.Newer(version) {
		t.Errorf("a figure that stays is not measured again: %v", same.Version)
	}
	old := r.health.records["us-west"][port]
	old.Age = freshRecord + time.Second
	r.health.records["us-west"][port] = old
	if got, ok := r.RolloutInputs(r.in, 2*measureEvery).Readings[spot]; ok {
		t.Errorf("what is old is a measurement: %+v", got)
	}
}

func TestABudgetThatBurnsIsToldToTheCoordinator(t *testing.T) {
	r := ready()
	r.store(rolling(federation.RolloutProgressing))
	r.budgets.burns = map[federation.ServiceName]routing.Burn{checkout: {Short: 20, Long: 20, Known: true}}
	p := r.step().Presence
	if len(p.Calls) != 1 || !p.Calls[0].Burning {
		t.Fatalf("told is %+v", p.Calls)
	}
	r.in.Store.State.Presence = map[federation.ClusterName]federation.Presence{"eu-west": p}
	in := r.RolloutInputs(r.in, r.now)
	if !in.Burning[rollout.Spot{Cluster: "eu-west", Service: checkout}] {
		t.Errorf("the coordinator knows of %v", in.Burning)
	}
}

func TestABurnIsReportedWithoutARolloutOrADrill(t *testing.T) {
	r := ready()
	r.budgets.burns, r.budgets.burning = map[federation.ServiceName]routing.Burn{checkout: {Short: 88, Long: 20, Known: true}}, []federation.ServiceName{checkout}
	out := r.step()
	if want := []federation.ServiceCalls{{Service: checkout, Burning: true}}; !cmp.Equal(out.Presence.Calls, want) {
		t.Errorf("the presence has %+v", out.Presence.Calls)
	}
	if got := out.View.Diagnoser().burn(checkout); got == nil || got.Last5m != 88 || got.Last1h != 20 {
		t.Errorf("the status has %v", got)
	}
}

// One large rollout must not leave the others without a gate.
func TestRolloutsShareThePlacesOfWhatIsMeasured(t *testing.T) {
	names := func(prefix string, n int) (out []federation.ServiceName) {
		for i := range n {
			out = append(out, federation.ServiceName{Namespace: prefix, Name: fmt.Sprintf("s%03d", i)})
		}
		return out
	}
	large, small := names("a", 100), names("b", 3)
	got := roundRobin([][]federation.ServiceName{large, small, small[:1]}, 10)
	if len(got) != 10 {
		t.Fatalf("%d places are used: %v", len(got), got)
	}
	for _, svc := range small {
		if !slices.Contains(got, svc) {
			t.Errorf("%s has no place: %v", svc, got)
		}
	}
	if got := roundRobin([][]federation.ServiceName{small, small}, 10); len(got) != 3 {
		t.Errorf("%v", got)
	}
}

// For 10,000 services it takes too long to be done in each round.
func TestBudgetsAreReckonedOnceForEachWindow(t *testing.T) {
	r, s := ready(), stored()
	p := &federation.Policy{ID: rolled, Order: 9}
	p.Targets, p.Objectives = []federation.ServiceName{checkout}, federation.Objectives{Availability: 999_000, LatencyP99: time.Millisecond}
	s.Policies = []*federation.Policy{p}
	r.store(s)
	look := func(failed uint32) map[federation.ServiceName]routing.Burn {
		for _, name := range []string{"gw-1", "gw-2"} {
			r.follows(name, map[federation.ServicePort]table.PortCalls{port: {Outcomes: 100, Failed: failed, Late: 1}, {Port: 80}: {Outcomes: 100, Failed: 100}})
		}
		return r.step().View.Burns
	}
	look(0)
	r.now += table.UseWindow
	first := look(10)
	if got := first[checkout]; len(first) != 1 || !got.Known || got.Short < 99.9 || got.Short > 100.1 { // a tenth is bad, a thousandth may be
		t.Fatalf("burns %+v", first)
	}
	if again := look(50); !federation.SameMap(first, again) {
		t.Error("they are reckoned again within the window")
	}
	r.now += table.UseWindow
	if got := look(0)[checkout]; got.Short > 60 {
		t.Errorf("a window without failures later it burns %+v", got)
	}
}
