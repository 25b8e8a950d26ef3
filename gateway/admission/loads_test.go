package admission_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

// protocol is how a service's clients bring their calls.
type protocol string

const (
	overHTTP1 protocol = "HTTP/1.1" // on an idle connection, or else on a new one
	overHTTP2 protocol = "HTTP/2"   // on a connection that is there
	overTCP   protocol = "TCP"      // each on a new connection
)

const (
	// What the gateway spends on each, as a part of a call.
	refusalCost, resetCost, turnAwayCost = 0.2, 0.15, 0.02

	clientTimeout = 2 * time.Second
	kernelQueue   = 4096
	tick          = 50 * time.Millisecond
)

// node is one CPU in virtual time, with a Room in front of it.
type node struct {
	room     *admission.Room
	capacity float64 // calls a second

	mu        sync.Mutex // also of its services; never held during a call to the Room
	busyUntil time.Time
}

// work returns when so many calls' worth will be done. The caller holds the lock.
func (n *node) work(calls float64) time.Time {
	if now := time.Now(); now.After(n.busyUntil) {
		n.busyUntil = now
	}
	n.busyUntil = n.busyUntil.Add(time.Duration(calls / n.capacity * float64(time.Second)))
	return n.busyUntil
}

func (n *node) catchUp() {
	n.mu.Lock()
	done := n.work(0)
	n.mu.Unlock()
	time.Sleep(time.Until(done))
}

// tally counts the calls that began within some time.
type tally struct{ made, served int }

// service is a port with its clients.
type service struct {
	*node
	call     admission.Call
	protocol protocol
	kernel   chan clientCall // from offer to listen; full = the client times out

	served     int
	idle       int // connections
	bound      int // of the kernel's queue, until boundUntil
	boundUntil time.Time
}

type clientCall struct {
	began time.Time
	tally *tally
}

func (n *node) service(name string, p protocol) *service {
	port := federation.ServicePort{Service: federation.ServiceName{Name: name}}
	return &service{node: n, call: admission.Call{Port: port}, protocol: p, kernel: make(chan clientCall, kernelQueue)}
}

// offer makes calls at once.
func (s *service) offer(calls int, to *tally) {
	for range calls {
		switch c := (clientCall{time.Now(), to}); {
		case s.dials(c):
		case s.protocol == overHTTP2 && s.room.TurnAway(s.call.Port):
			s.end(c, false, turnAwayCost)
		default:
			s.request(c)
		}
	}
}

// dials counts a call, and says whether it needs a new connection.
func (s *service) dials(c clientCall) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.tally.made++; s.protocol == overHTTP2 || s.protocol == overHTTP1 && s.idle > 0 {
		s.idle--
		return false
	}
	if waiting := len(s.kernel); waiting < kernelQueue && (s.bound == 0 || waiting < s.bound || c.began.After(s.boundUntil)) {
		s.kernel <- c
	}
	return true
}

func (s *service) listen() {
	for c := range s.kernel {
		age := time.Since(c.began)
		switch admitted := s.room.AdmitConnection(admission.Connection{Call: s.call, Age: age, Gone: age > clientTimeout}, s.setBound); {
		case !admitted:
			s.mu.Lock()
			s.work(resetCost)
			s.mu.Unlock()
		case s.protocol == overTCP:
			s.end(c, true, 1)
		default:
			s.request(c)
		}
	}
}

func (s *service) setBound(length int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bound, s.boundUntil = length, time.Now().Add(time.Second)
}

func (s *service) request(c clientCall) {
	if s.room.TryStart(s.call) {
		s.end(c, true, 1)
		return
	}
	s.room.Enqueue(s.call, func(waited time.Duration, start bool) {
		if start && waited < clientTimeout { // the gateway sees that a client has gone
			s.end(c, true, 1)
		} else {
			s.end(c, false, refusalCost)
		}
	})
}

// end answers a call. A client that has given up by then has closed its connection.
func (s *service) end(c clientCall, served bool, cost float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.work(cost).Sub(c.began) > clientTimeout {
		return
	}
	if s.idle++; served {
		c.tally.served++
		s.served++
	}
}

func (s *service) servedSoFar() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.served
}

// scene is a busy service beside a quiet one, which gets a call every four ticks.
type scene struct {
	busy, quiet *service
	quietCalls  tally
}

// steady offers so many times the capacity. It returns the goodput of each second too.
func (s *scene) steady(load float64, seconds int) (calls *tally, goodput []float64) {
	const ticks = int(time.Second / tick)
	calls = new(tally)
	for range seconds {
		before := s.busy.servedSoFar()
		for i := range ticks {
			if s.busy.offer(int(load*s.busy.capacity)/ticks, calls); i%4 == 0 {
				s.quiet.offer(1, &s.quietCalls)
			}
			time.Sleep(tick)
		}
		goodput = append(goodput, float64(s.busy.servedSoFar()-before)/s.busy.capacity)
	}
	return calls, goodput
}

// load is what a case draws.
type load struct {
	protocol protocol
	capacity float64
	// before is the load that came before, and times that of the overload, both as multiples of the capacity.
	before, times float64
	seconds       int
	// burst is how many seconds of CPU time each of the bursts needs that follow the overload.
	burst float64
}

func drawLoad(t *rapid.T) load {
	return load{
		protocol: rapid.SampledFrom([]protocol{overHTTP1, overHTTP2, overTCP}).Draw(t, "protocol"),
		capacity: float64(rapid.IntRange(200, 500).Draw(t, "calls a second")),
		before:   rapid.SampledFrom([]float64{0, 0.5, 0.9, 2}).Draw(t, "the load before"),
		times:    rapid.SampledFrom([]float64{1.3, 2, 3, 5, 10}).Draw(t, "times the capacity"),
		seconds:  rapid.IntRange(2, 40).Draw(t, "seconds"),
		burst:    rapid.Float64Range(0.1, 0.9).Draw(t, "seconds for a burst"),
	}
}

// outcome has the goodput in each second of the overload, and a tally for each of the other parts.
type outcome struct {
	goodput              []float64
	after, bursts, quiet tally
}

// play returns when the clients have all ended.
func (l load) play(t *testing.T) (o outcome) {
	n := &node{capacity: l.capacity}
	room, stop := running(t, n.catchUp)
	n.room = room
	s := &scene{busy: n.service("busy", l.protocol), quiet: n.service("quiet", l.protocol)}
	var listeners sync.WaitGroup
	listeners.Go(s.busy.listen)
	listeners.Go(s.quiet.listen)

	s.steady(l.before, 3)
	_, o.goodput = s.steady(l.times, l.seconds)
	s.steady(0.5, 5)
	after, _ := s.steady(0.5, 1)
	s.steady(2, 2) // so that the first burst follows an overload closely
	s.steady(0, 2)
	for range 3 {
		s.busy.offer(int(l.burst*l.capacity), &o.bursts)
		s.steady(0, 2)
	}
	close(s.busy.kernel)
	close(s.quiet.kernel)
	listeners.Wait()
	stop()
	o.after, o.quiet = *after, s.quietCalls
	return o
}

// settling is the seconds in which an overload may still be a burst, and its calls are served first.
const settling = 5

func (l load) check(o outcome) error {
	least := 0.6
	if l.times > 3 {
		least = 0.45
	}
	for i := settling; i+3 <= len(o.goodput); i++ {
		if o.goodput[i]+o.goodput[i+1]+o.goodput[i+2] < 3*least {
			return fmt.Errorf("from second %d the goodput is below %.2f: %.2f", i, least, o.goodput)
		}
	}
	for what, calls := range map[string]tally{"5 s after the overload": o.after, "of the bursts": o.bursts, "of the quiet service": o.quiet} {
		if calls.served != calls.made {
			return fmt.Errorf("%s, %d of %d calls were served", what, calls.served, calls.made)
		}
	}
	return nil
}

func TestPropertyAnOverloadOfAnyShapeCostsOnlyItsExcess(t *testing.T) {
	rapid.Check(t, func(drawn *rapid.T) {
		l := drawLoad(drawn)
		var o outcome
		synctest.Test(t, func(t *testing.T) { o = l.play(t) })
		if err := l.check(o); err != nil {
			drawn.Fatal(err)
		}
	})
}
