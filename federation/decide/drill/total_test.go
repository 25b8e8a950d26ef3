package drill

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// randomOutcome changes a good reading. With flaws, a few readings fail, do not recover or do not fail back.
func randomOutcome(random *rand.Rand, flaws bool) func(*federation.DrillReading) {
	within := func(limit time.Duration) time.Duration { return 1 + time.Duration(random.Int64N(int64(limit))) }
	steady, latency, failback, flaw := within(10*time.Second), within(time.Second), within(5*time.Second), random.IntN(40)
	return func(r *federation.DrillReading) {
		if !r.Injected {
			return
		}
		r.Steady, r.Latency, r.Failback = steady, latency, min(r.Failback, 1)*failback
		switch {
		case !flaws:
		case flaw == 0:
			r.Steady, r.Latency = 0, 0
		case flaw == 1:
			r.Failback = 0
		case flaw == 2:
			r.Failed = 5
		}
	}
}

func TestPropertyNoTotalIsBetterThanItsWorstPart(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		ports, flaws := uint16(1+random.IntN(100)), random.IntN(3) > 0
		r := newRig(t)
		r.callers(ports, []federation.ClusterName{"d", "e", "f", "g", "h", "i"}[:random.IntN(7)]...)
		objectives := federation.DrillObjectives{
			Recovery: time.Duration(random.IntN(2)) * 9 * time.Second, Latency: time.Duration(random.IntN(2)) * 950 * time.Millisecond,
			Errors: federation.Measure{Known: true},
		}
		r.ask("d", "a", func(d *federation.Drill) {
			d.DrillSpec.Force, d.DrillSpec.Duration, d.DrillSpec.Objectives = true, 2*time.Second, objectives
		})
		outcomes, parts := map[reader]func(*federation.DrillReading){}, map[reader]federation.DrillReading{}
		for _, name := range "acdefghi" {
			for n := range ports {
				outcomes[reader{federation.ClusterName(name), federation.ServicePort{Service: cart.Service, Port: cart.Port + n}}] = randomOutcome(random, flaws)
			}
		}
		run := r.play(ports, func(p *federation.Presence, _ federation.DrillRun) {
			for i := range p.Drills {
				at := reader{p.Cluster, p.Drills[i].Service}
				outcomes[at](&p.Drills[i])
				parts[at] = p.Drills[i]
			}
			r.summarize(p)
		})

		var stored federation.DrillRun
		run.Readings = run.Readings[:random.IntN(len(run.Readings)+1)] // the store drops those that do not fit
		if text, err := json.Marshal(run); err != nil || json.Unmarshal(text, &stored) != nil {
			t.Fatalf("seed %d: the run cannot be stored: %v", seed, err)
		}
		got := Total(Proven(stored))
		if kept := r.archived(); kept != got.DrillResult {
			t.Errorf("seed %d: the history has %+v of %+v", seed, kept, got)
		}
		var connections, failed uint32
		for at, part := range parts {
			connections, failed = connections+part.Connections, failed+part.Failed
			if why := hiddenBy(got, objectives, at.cluster, part); why != "" {
				t.Fatalf("seed %d: the total %+v hides the %s of %+v", seed, got, why, part)
			}
		}
		if got.Connections != connections || got.Failed != failed || !flaws && got.Recovery == 0 {
			t.Errorf("seed %d: the total is %+v, and %d of %d probes have failed", seed, got, failed, connections)
		}
	}
}

// hiddenBy names a figure in which a total is better than one of its parts, or returns "".
func hiddenBy(total federation.DrillTotal, o federation.DrillObjectives, client federation.ClusterName, part federation.DrillReading) string {
	better := func(whole, part time.Duration) bool { return whole > 0 && (part == 0 || whole < part) }
	unmarked := func(objective federation.DrillObjective) bool {
		return total.Phase != federation.DrillFailed || !slices.Contains(total.Missed, objective)
	}
	names, more, _ := strings.Cut(total.NotRecovered, " and ")
	switch lost := part.Steady == 0; {
	case better(total.Recovery, part.Steady), better(total.Latency, part.Latency), better(total.Failback, part.Failback):
		return "times"
	case lost && more == "" && !strings.Contains(names, string(client)):
		return "cluster"
	case (lost || o.Recovery > 0 && part.Steady > o.Recovery) && unmarked(federation.ObjectiveRecoveryTime):
		return "recovery"
	case o.Latency > 0 && (lost || part.Latency > o.Latency) && unmarked(federation.ObjectiveLatency):
		return "latency"
	case part.Failed > 0 && unmarked(federation.ObjectiveMaxErrorRate):
		return "errors"
	}
	return ""
}

// A coordinator keeps the fields of a stored run that it does not know.
func TestTheTotalOfAnEarlierRunIsIgnored(t *testing.T) {
	run := federation.DrillRun{Run: "2", Began: noon, Readings: []federation.DrillReading{{Injected: true, Steady: time.Minute}}}
	for _, earlier := range []federation.DrillResult{{Run: "1", Began: noon}, {Run: "2", Began: noon.Add(-time.Hour)}} {
		earlier.Recovery = time.Second
		if run.Total.DrillResult = earlier; Total(run).Recovery != time.Minute {
			t.Errorf("beside %+v, the total is %+v", earlier, Total(run))
		}
	}
}
