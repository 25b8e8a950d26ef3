package regret

import (
	"sort"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// grace is the time after the onset that Bad.Settled leaves out, as the brownout benchmark does.
	grace = 10 * time.Second
	// harmless is by how many points a world's bad calls may exceed those of staying.
	harmless = 2
)

// Bad is the percentage of bad calls: All from the onset, and Settled from 10 s after it.
type Bad struct{ All, Settled float64 }

// Score is what a world's callers get with the rule, with no moves, and with the best fixed split.
type Score struct {
	Rule, Stay, Best Bad
	// MovedWithoutFailure counts the calls that left the preferred cluster before the illness made any call fail there.
	// Under a latency objective a late call has failed too.
	MovedWithoutFailure int
	// Outage says that most calls of a class fail if they stay, the standby is well, and there are 2 calls a second or more.
	Outage bool
}

// Harm is by how many points the rule is worse than staying.
func (s Score) Harm() float64 { return s.Rule.All - s.Stay.All }

// Judge plays the world. The splits begin at the onset, and send a multiple of a fifth of the calls to one standby.
func (w *World) Judge(action federation.DegradedAction) Score {
	requests := w.requests()
	f := newFleet(w, action)
	s := Score{Rule: w.play(requests, f.serve)}
	s.MovedWithoutFailure = f.movedEarly
	requests = requests[sort.Search(len(requests), func(i int) bool { return requests[i].at >= w.onset }):]
	s.Stay = w.play(requests, w.split(0, 0))
	s.Best, s.Outage = s.Stay, w.rate >= 2 && w.standbys[0].kind == well && w.mostFail(requests)
	for i := range w.standbys {
		for fifths := 5; fifths > 0 && s.Best.All > 0; fifths-- {
			b := w.play(requests, w.split(1+i, float32(fifths)/5))
			s.Best = Bad{min(s.Best.All, b.All), min(s.Best.Settled, b.Settled)}
		}
	}
	return s
}

// mostFail says whether most reads, writes or connections fail if no call moves.
func (w *World) mostFail(requests []request) bool {
	excess := map[bool]int{} // of failed calls over the others, by whether they write
	for q, a := range w.calls(requests, w.split(0, 0)) {
		if write := w.routes[q.route].write || w.loop.tcp; a.failed() {
			excess[write]++
		} else {
			excess[write]--
		}
	}
	return excess[false] > 0 || excess[true] > 0
}

// split sends a part of the calls to one cluster. A refused call goes on to the next, as under any policy.
func (w *World) split(to int, part float32) func(*request) answer {
	clusters := w.clusters()
	return func(q *request) (a answer) {
		if q.conn.isOpen() {
			return serveOn(clusters, q.conn.cluster, q)
		}
		first := 0
		if q.split < part {
			first = to
		}
		for n := range clusters {
			if a = serveOn(clusters, (first+n)%len(clusters), q); !a.refused {
				break
			}
		}
		return a
	}
}

func (w *World) play(requests []request, serve func(*request) answer) Bad {
	var calls, bad Bad
	for q, a := range w.calls(requests, serve) {
		weight := w.weight(a)
		points := 100 * weight
		if w.right(q, a) {
			points = 0
		}
		if q.at >= w.onset {
			calls.All, bad.All = calls.All+weight, bad.All+points
		}
		if q.at >= w.onset+grace {
			calls.Settled, bad.Settled = calls.Settled+weight, bad.Settled+points
		}
	}
	return Bad{bad.All / max(calls.All, 1), bad.Settled / max(calls.Settled, 1)}
}

// Summary adds up scores. Each world weighs the same, whatever its rate.
type Summary struct {
	Worlds, Harmed      int
	MovedWithoutFailure int
	WorstHarm           float64
	saved, saveable     Bad
}

// Add counts a world. The rule gets no credit for beating the best split, and harm counts against it.
func (m *Summary) Add(s Score) {
	if m.Worlds++; s.Harm() > harmless {
		m.Harmed++
	}
	m.MovedWithoutFailure += s.MovedWithoutFailure
	m.WorstHarm = max(m.WorstHarm, s.Harm())
	m.saved.All += s.Stay.All - max(s.Rule.All, s.Best.All)
	m.saved.Settled += s.Stay.Settled - max(s.Rule.Settled, s.Best.Settled)
	m.saveable.All += s.Stay.All - s.Best.All
	m.saveable.Settled += s.Stay.Settled - s.Best.Settled
}

// HarmPercent is the share of the worlds that the rule has harmed.
func (m *Summary) HarmPercent() float64 { return 100 * float64(m.Harmed) / float64(max(m.Worlds, 1)) }

// Captured is the percentage of what the best splits save that the rule saves too.
func (m *Summary) Captured() Bad {
	return Bad{100 * m.saved.All / m.saveable.All, 100 * m.saved.Settled / m.saveable.Settled}
}
