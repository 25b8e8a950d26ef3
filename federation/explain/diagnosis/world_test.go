package diagnosis_test

import (
	"math"
	"math/rand/v2"
	"net/http"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

const self, home, standby federation.ClusterName = "eu-west", "us-east", "us-west"

var checkout = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}

// report words the analyses that it is asked for.
type report struct{ *diagnosis.Report }

func (r report) Of(port federation.ServicePort) explain.Diagnosis {
	return diagnosis.Render(new(r.Report.Of(port)), diagnosis.Operator)
}

func (r report) ForOwner(port federation.ServicePort) explain.Diagnosis {
	return diagnosis.Render(new(r.Report.ForOwner(port)), diagnosis.Owner)
}

// faults are what is wrong in a world. The zero value is nothing.
type faults struct {
	// slow is added to the share slowShare of the pods' answers. hang and fail are shares too.
	slow                  time.Duration
	slowShare, hang, fail float64
	delay                 time.Duration
	loss                  float64
	// own and peer are how late the gateways are.
	own, peer time.Duration
	// body is how long a response lasts after it has begun.
	body time.Duration
	deny float64
	// reject is the share of the answers with status. If second is set, half of those have it instead.
	reject         float64
	status, second table.Status
}

// world is one port's callers and what their gateway would report, second by second.
type world struct {
	random *rand.Rand
	rate   int
	// Pods' times are log-normal. A share of the calls are long polls, which end at pollTime, with an answer or not.
	pod, rtt      time.Duration
	sigma, polls  float64
	pollTime      time.Duration
	pollsAnswered bool
	// untold: the exporter's gateways do not tell the pods' time.
	untold bool
	faults faults
	// outliers and pool are reported as they are.
	outliers table.Outliers
	pool     table.Pool
	// pathDown: a second gateway of the exporter is silent.
	pathDown bool

	now      time.Duration
	seconds  map[time.Duration]*table.RequestStats // by the second in which their calls end
	tracker  diagnosis.Tracker
	input    diagnosis.Input
	lossSeen float64
}

func newWorld(seed uint64) *world {
	return &world{
		random: rand.New(rand.NewPCG(seed, 0)), rate: 20, pod: 20 * time.Millisecond, rtt: 65 * time.Millisecond, seconds: map[time.Duration]*table.RequestStats{}, //nolint:gosec // seeded
		input: diagnosis.Input{
			Self: self, Members: map[federation.ClusterName]federation.Member{self: {Name: self, Region: "eu"}, home: {Name: home, Region: "east"}, standby: {Name: standby, Region: "west"}},
			Decisions: map[federation.ServicePort]routing.Decision{checkout: {Port: checkout, Candidates: []routing.Candidate{
				{Cluster: home, In: true, Share: 1000, Want: 1000, Reason: routing.ReasonHealthy}, {Cluster: standby, In: true, Reason: routing.ReasonHealthy},
			}}},
		},
	}
}

func drawWorld(t *rapid.T) *world {
	w := newWorld(rapid.Uint64().Draw(t, "seed"))
	w.rate, w.sigma = rapid.IntRange(3, 100).Draw(t, "calls a second"), rapid.Float64Range(0, 1).Draw(t, "sigma")
	w.pod, w.rtt = millis(t, "pod", 1, 200), millis(t, "rtt", 1, 150)
	return w
}

func millis(t *rapid.T, name string, least, most int) time.Duration {
	return time.Duration(rapid.IntRange(least, most).Draw(t, name)) * time.Millisecond
}

func (w *world) chance(share float64) bool { return w.random.Float64() < share }

func (w *world) call() {
	f, link := &w.faults, w.rtt+w.faults.delay
	pod, answered := time.Duration(float64(w.pod)*math.Exp(w.sigma*w.random.NormFloat64())), true
	switch {
	case w.chance(f.hang):
		pod, answered = 2*time.Second, false
	case w.chance(w.polls):
		pod, answered = w.pollTime, w.pollsAnswered
	case w.chance(f.slowShare):
		pod += f.slow
	}
	if w.chance(2 * f.loss) {
		link += w.rtt + 200*time.Millisecond
	}
	took := f.own + f.peer + link + pod
	end := (w.now + took).Truncate(time.Second)
	if w.seconds[end] == nil {
		w.seconds[end] = &table.RequestStats{}
	}
	s, failed := w.seconds[end], answered && w.chance(f.fail)
	if s.Observe(took+f.body, failed); w.chance(f.deny) {
		s.Denied++
		return
	}
	s.Split.Gateways.Observe(f.own + f.peer)
	s.Split.Link.Observe(link)
	s.Split.Pod.Observe(pod)
	s.Split.OwnTime, s.Split.PeerTime = s.Split.OwnTime+f.own, s.Split.PeerTime+f.peer
	if answered && !failed {
		w.answer(s)
	}
	switch {
	case !answered:
		s.Split.Unanswered++
		s.Answers[federation.AnswerAbandoned]++
	case failed:
		s.Split.Calls[table.SourcePod]++
		s.Split.Tries[table.SourcePod]++
	case w.untold:
		s.Split.Untold++
	}
}

// answer counts the status of a call that has not failed.
func (w *world) answer(s *table.RequestStats) {
	if s.ObserveStatus(http.StatusOK); w.faults.reject > 0 && w.chance(w.faults.reject) {
		s.Answers[federation.AnswerRejected]++
		status := w.faults.status
		if w.faults.second != 0 && w.chance(0.5) {
			status = w.faults.second
		}
		s.Outcomes.Statuses.Add(status, 1)
		return
	}
	s.Answers[federation.AnswerOK]++
}

// step plays one interval, and returns the port's diagnosis.
func (w *world) step() explain.Diagnosis {
	for range diagnosis.Interval / time.Second {
		for range w.rate {
			w.call()
		}
		w.now, w.lossSeen = w.now+time.Second, 0.9*w.lossSeen+0.1*w.faults.loss
		delete(w.seconds, w.now-table.UseWindow-time.Second)
	}
	var window table.RequestStats
	for at, s := range w.seconds {
		if at < w.now {
			window = window.Plus(*s)
		}
	}
	w.input.Requests, window.Outcomes.Outliers = table.Requests{}, w.outliers
	if window.Count > 0 {
		w.input.Requests[checkout] = map[federation.ClusterName]table.RequestStats{home: window}
	}
	return w.observe().Of(checkout)
}

func (w *world) observe(degraded ...table.DegradedTarget) report {
	lag := w.faults.own + w.faults.peer
	w.input.Now, w.input.Wall = w.now, time.Date(2027, 1, 4, 14, 0, 0, 0, time.UTC).Add(w.now)
	w.input.Gateways = []*table.GatewayReport{{Degraded: degraded, Paths: []table.PathReport{
		{Cluster: home, State: table.PathUp, RTT: w.rtt + w.faults.delay + lag/2, Lag: lag, RecentLoss: w.lossSeen},
	}}}
	if g := w.input.Gateways[0]; w.pathDown {
		g.Paths = append(g.Paths, table.PathReport{Cluster: home, State: table.PathDown})
	}
	if w.pool.Open > 0 {
		w.input.Gateways[0].Pools = map[federation.ServicePort]table.Pool{checkout: w.pool}
	}
	return report{w.tracker.Observe(&w.input)}
}

// play returns the diagnoses of some time.
func (w *world) play(d time.Duration) (all []explain.Diagnosis) {
	for range d / diagnosis.Interval {
		all = append(all, w.step())
	}
	return all
}

func (w *world) last(d time.Duration) explain.Diagnosis {
	all := w.play(d)
	return all[len(all)-1]
}
