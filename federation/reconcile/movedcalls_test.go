package reconcile

import (
	"math/rand/v2"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// mix is the calls of one second, by cluster.
type mix map[federation.ClusterName]table.RequestStats

// move feeds portCalls as the gateways' sliding window would. All calls were good before it.
type move struct {
	*rig
	calls  portCalls
	d      routing.Decision
	window []mix
}

func newMove(west uint16) *move {
	m := &move{rig: ready(), d: routing.Decision{Port: port, Candidates: []routing.Candidate{{Cluster: "us-east", Share: 1000 - west}, {Cluster: "us-west", Share: west}}}}
	m.calls.candidates = []routing.Candidate{{Cluster: "us-east", Share: 1000}}
	m.calls.baseline.earlier = destination.Answers{All: federation.AnswerCounts{150}, Writes: federation.AnswerCounts{30}}
	return m
}

// run plays some seconds, and says whether us-west was worse at any of them, and at the last.
func (m *move) run(seconds int, each mix) (ever, last bool) {
	for range seconds {
		m.now += time.Second
		m.window = append(m.window[max(0, len(m.window)+1-int(table.UseWindow/time.Second)):], each)
		sum := mix{}
		for _, second := range m.window {
			for cluster := range second {
				sum[cluster] = sum[cluster].Plus(second[cluster])
			}
		}
		m.calls.compare(m.round(), &m.d, sum, comparing{allowed: destination.MinRise, fold: m.now%table.UseWindow == 0})
		last = len(m.calls.worse) > 0
		ever = ever || last
	}
	return ever, last
}

func answered(good uint32, class federation.AnswerClass, others uint32) (s table.RequestStats) {
	s.Answers[federation.AnswerOK], s.Answers[class] = good, others
	return s
}

func TestAnswersThatCallersGetEverywhereAreNotTheDestinationsFault(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		class := rapid.SampledFrom([]federation.AnswerClass{federation.AnswerRedirected, federation.AnswerUnauthorized, federation.AnswerNotFound, federation.AnswerRejected}).Draw(t, "class")
		users := rapid.Uint32Range(3, 100).Draw(t, "users")
		crawler, quiet := rapid.Uint32Range(1, users).Draw(t, "crawler"), rapid.IntRange(0, 30).Draw(t, "quiet")
		both := answered(users, class, crawler)
		for name, c := range map[string]struct {
			east, west table.RequestStats
			worse      bool
		}{
			"a crawler":                 {both, both, false},
			"a standby that lacks data": {both, answered(0, class, users+crawler), true},
			"failures in both":          {answered(0, federation.AnswerFailed, users), answered(0, federation.AnswerFailed, users), true},
		} {
			m := newMove(500)
			m.run(quiet, mix{"us-east": answered(users, class, 0), "us-west": answered(users, class, 0)})
			if ever, last := m.run(60, mix{"us-east": c.east, "us-west": c.west}); ever != c.worse || last != c.worse {
				t.Fatalf("%s: worse at some time %t, at the end %t", name, ever, last)
			}
		}
	})
}

func TestAGateLeavesUnusualStatusesToTheComparisonOfMovedCalls(t *testing.T) {
	for name, c := range map[string]struct {
		found    federation.Degradation
		compared bool
		want     uint16
	}{
		"a crawler":               {federation.Degradation{Symptom: federation.SymptomDifferent, Here: 600}, true, 0},
		"nothing is compared":     {federation.Degradation{Symptom: federation.SymptomDifferent, Here: 600}, false, 300},
		"gateways move the calls": {federation.Degradation{Symptom: federation.SymptomDifferent, Here: 600, Moved: 900}, true, 300},
		"failures":                {federation.Degradation{Symptom: federation.SymptomFailed, Here: 600}, true, 300},
	} {
		for cluster := range 2 {
			m := newMove(500)
			if c.compared {
				m.run(1, nil)
			}
			m.d.Candidates[cluster].Want, m.d.Candidates[cluster].Degraded = 500, c.found
			r, calls := m.round(), []federation.ServiceCalls{{Service: port.Service}}
			r.stored = new(rolling(federation.RolloutProgressing))
			countDegraded(calls, r, map[federation.ServicePort]routing.Decision{port: m.d}, &movedCalls{ports: map[federation.ServicePort]*portCalls{port: &m.calls}})
			if got := calls[0].Errors.PerMille; got != c.want {
				t.Errorf("%s, in %s: the gate reads %d per mille, want %d", name, m.d.Candidates[cluster].Cluster, got, c.want)
			}
		}
	}
}

func TestACrawlerIsExcusedHoweverItsCallsFall(t *testing.T) {
	const runs = 500
	random, refused := rand.New(rand.NewPCG(1, 1)), 0 //nolint:gosec // seeded
	for range runs {
		west, users, crawler := uint16(100+100*random.IntN(7)), 3+random.IntN(30), 1+random.IntN(30)
		m, begins, worse := newMove(west), random.IntN(20), 0
		for second := 0; second < 60 && worse < 4; second++ { // a gate fails after some measurements in a row
			each := mix{}
			for call := range users + crawler*min(1, max(0, second-begins)) {
				cluster, answer := federation.ClusterName("us-east"), answered(1, federation.AnswerNotFound, 0)
				if random.IntN(1000) < int(west) {
					cluster = "us-west"
				}
				if call >= users {
					answer = answered(0, federation.AnswerNotFound, 1)
				}
				each[cluster] = each[cluster].Plus(answer)
			}
			if _, now := m.run(1, each); now {
				worse++
			} else {
				worse = 0
			}
		}
		refused += worse / 4
	}
	if refused > runs/50 {
		t.Errorf("%d of %d moves are undone", refused, runs)
	}
}

func TestGoodCallsOrNewPodsClearAFailureAndTimeDoesNot(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate, broken := rapid.Uint32Range(1, 100).Draw(t, "rate"), rapid.IntRange(10, 100).Draw(t, "broken")
		failed, good := answered(0, federation.AnswerFailed, rate), answered(rate, federation.AnswerFailed, 0)
		onlyReads := good
		if rapid.Bool().Draw(t, "writes") {
			failed.Writes, good.Writes = failed.Answers, good.Answers
			failed.Answers[federation.AnswerOK], good.Answers[federation.AnswerOK] = 4*rate, 5*rate
		} else {
			onlyReads = table.RequestStats{}
		}
		failing := func() *move {
			m := newMove(1000)
			m.setPods("10.0.0.1:80")
			m.run(broken, mix{"us-west": failed})
			return m
		}
		if _, worse := failing().run(12+40/int(rate), mix{"us-west": good}); worse {
			t.Fatal("good calls have not cleared the failure")
		}
		m := failing()
		if _, worse := m.run(20, mix{"us-west": onlyReads}); !worse {
			t.Fatal("the failure was cleared without calls of its kind")
		}
		m.setPods("10.0.0.2:80")
		if _, worse := m.run(1, nil); worse {
			t.Fatal("the failure has outlasted its pods")
		}
	})
}

func (m *move) setPods(addresses ...string) {
	report := federation.MoveReport{Pods: []federation.PortPods{{Service: port, Pods: destination.Sample(addresses)}}}
	m.in.Store.State.Presence = map[federation.ClusterName]federation.Presence{"us-west": {Moves: report}}
}
