package backlog_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/gateway/admission/internal/backlog"
)

// service is a source of calls, and what has become of them since they were last counted.
type service struct {
	weight  float64
	every   time.Duration // between two calls; 0 is no calls
	timeout time.Duration
	next    time.Duration

	started, refused int
	longestWait      time.Duration // of a call that started
}

// machine is one CPU in virtual time. A refusal costs it a tenth of a call.
type machine struct {
	backlog.Scheduler[*service]
	cost                     time.Duration // of a call
	now, busyUntil, roundDue time.Duration
	countedFrom              time.Duration // the refusal of an earlier call is not counted
	services                 []*service
}

func newMachine(cost time.Duration) *machine { return &machine{cost: cost, now: time.Hour} }

// add starts a service that needs so many times the capacity.
func (m *machine) add(weight, load float64) *service {
	s := &service{weight: weight, next: m.now}
	m.setLoad(s, load)
	m.services = append(m.services, s)
	return s
}

func (m *machine) setLoad(s *service, load float64) {
	if s.every = 0; load > 0 {
		s.every = time.Duration(float64(m.cost) / load)
	}
}

func (m *machine) decide(s *service, waited time.Duration, start bool) {
	if m.busyUntil = max(m.busyUntil, m.now); start {
		m.busyUntil, s.started, s.longestWait = m.busyUntil+m.cost, s.started+1, max(s.longestWait, waited)
	} else if m.busyUntil += m.cost / 10; m.now-waited >= m.countedFrom {
		s.refused++
	}
}

func (m *machine) call(s *service) {
	q, call := m.Queue(m.now, s, s.weight), backlog.Call{Arrived: m.now, Timeout: s.timeout}
	if m.HalfUsed() {
		m.roundDue = m.now
	}
	if q.Start(m.now, call) {
		m.decide(s, 0, true)
		return
	}
	m.roundDue = m.now
	if !q.Wait(m.now, backlog.Waiter{Call: call, Decide: func(waited time.Duration, start bool) { m.decide(s, waited, start) }}) {
		m.decide(s, 0, false)
	}
}

// run counts anew, and lets time pass.
func (m *machine) run(d time.Duration) {
	m.countedFrom = m.now
	for _, s := range m.services {
		s.started, s.refused, s.longestWait, s.next = 0, 0, 0, max(s.next, m.now)
	}
	for end := m.now + d; m.now < end; {
		at, caller := max(m.now, m.roundDue, m.busyUntil), (*service)(nil)
		for _, s := range m.services {
			if s.every > 0 && s.next < at {
				at, caller = s.next, s
			}
		}
		if m.now = at; caller != nil {
			caller.next += caller.every
			m.call(caller)
		} else if !m.EndRound(m.now) {
			m.roundDue = m.now + 40*time.Millisecond
		}
	}
}

// goodput is the part of the capacity that the calls of some services have had within d.
func (m *machine) goodput(d time.Duration, services ...*service) (part float64) {
	for _, s := range services {
		part += float64(s.started) * float64(m.cost) / float64(d)
	}
	return part
}

func drawMachine(t *rapid.T) *machine {
	return newMachine(time.Duration(rapid.IntRange(500, 2000).Draw(t, "µs for a call")) * time.Microsecond)
}

func TestPropertyAFloodCostsOnlyItsOwnCallsAndEndsWithItsCause(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m, weights := drawMachine(t), rapid.SampledFrom([]float64{1, 4, 16})
		quiet, times := m.add(weights.Draw(t, "the quiet weight"), 0.002), rapid.Float64Range(1.3, 3).Draw(t, "times the capacity")
		var floods []*service
		for n, weight := rapid.IntRange(1, 8).Draw(t, "floods"), weights.Draw(t, "their weight"); len(floods) < n; {
			floods = append(floods, m.add(weight, times/float64(n)))
		}
		served := func(when string) {
			if quiet.refused > 0 || quiet.started == 0 || quiet.longestWait > backlog.MaxWait {
				t.Fatalf("%s, the quiet service has fared so: %+v", when, *quiet)
			}
		}
		m.run(8 * time.Second)
		served("at first")
		m.run(4 * time.Second)
		served("later")
		if got := m.goodput(4*time.Second, floods...); got < 0.7 {
			t.Fatalf("the goodput is %.2f", got)
		}
		for _, s := range floods {
			if s.longestWait > backlog.MaxWait {
				t.Fatalf("a flood has fared so: %+v", *s)
			}
			m.setLoad(s, 0.5/float64(len(floods)))
		}
		m.run(2 * time.Second)
		m.run(time.Second)
		if i := slices.IndexFunc(m.services, func(s *service) bool { return s.refused > 0 || s.longestWait > 100*time.Millisecond }); i >= 0 {
			t.Fatalf("2 s after the flood, a service has fared so: %+v", *m.services[i])
		}
	})
}

func TestPropertyNothingIsRefusedWithinTheCapacity(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m, n := drawMachine(t), rapid.IntRange(1, 20).Draw(t, "services")
		for range n {
			m.add(rapid.SampledFrom([]float64{1, 4, 16}).Draw(t, "weight"), rapid.Float64Range(0.01, 0.9).Draw(t, "load")/float64(n))
		}
		m.run(5 * time.Second)
		if i := slices.IndexFunc(m.services, func(s *service) bool { return s.refused > 0 }); i >= 0 {
			t.Fatalf("a service has fared so: %+v", *m.services[i])
		}
	})
}

func TestBusyServicesShareByWeight(t *testing.T) {
	m := newMachine(500 * time.Microsecond)
	high, normal, low := m.add(16, 1), m.add(4, 1), m.add(1, 1)
	m.run(15 * time.Second)
	m.run(5 * time.Second)
	for _, pair := range [][2]*service{{high, normal}, {normal, low}} {
		if ratio := float64(pair[0].started) / float64(pair[1].started); ratio < 3.5 || ratio > 4.5 {
			t.Errorf("%+v and %+v, want a ratio of 4", *pair[0], *pair[1])
		}
	}
}

func TestABurstIsServedWholeEachTime(t *testing.T) {
	const burst = 4000
	m := newMachine(time.Millisecond)
	s := m.add(4, 0)
	for range 3 {
		for range burst {
			m.call(s)
		}
		atOnce := s.started
		if m.run(6 * time.Second); atOnce+s.started != burst {
			t.Fatalf("%d have started at once, and then %+v", atOnce, *s)
		}
		s.started = 0
	}
}

func TestAWaitLeavesThePodAPartOfTheTimeout(t *testing.T) {
	m := newMachine(time.Millisecond)
	s := m.add(4, 2)
	s.timeout = 200 * time.Millisecond
	if m.run(5 * time.Second); s.longestWait > s.timeout*3/4 {
		t.Errorf("at first: %+v", *s)
	}
	if m.run(5 * time.Second); s.longestWait > s.timeout/2 || m.goodput(5*time.Second, s) < 0.7 {
		t.Errorf("later: %+v", *s)
	}
}

func TestAQueueHasALimitAndAFlushStartsAll(t *testing.T) {
	m := newMachine(time.Millisecond)
	s := m.add(4, 0)
	for s.refused == 0 {
		m.call(s)
	}
	atOnce := s.started
	if m.Flush(m.now); s.started-atOnce != backlog.MaxWaiting {
		t.Errorf("%d calls have waited, want %d", s.started-atOnce, backlog.MaxWaiting)
	}
}
