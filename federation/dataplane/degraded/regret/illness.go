package regret

import (
	"fmt"
	"net/http"
	"time"
)

// symptom is what an illness does to a call.
type symptom string

const (
	none          symptom = "is well"
	refuses       symptom = "refuses"
	hangs         symptom = "hangs"
	fails         symptom = "fails"
	failsLate     symptom = "fails late"
	slows         symptom = "slows"
	breaks        symptom = "breaks bodies"
	rejects       symptom = "answers 404"
	overloads     symptom = "is overloaded"
	corrupts      symptom = "corrupts bodies"
	stallsStreams symptom = "stalls streams"
	// These are no faults: the preferred cluster is right, and a standby that answers as before is wrong.
	changes symptom = "rightly changes its status"
	waits   symptom = "rightly waits for work"
	idles   symptom = "gets connections that idle"
)

// scope is the calls that an illness can strike.
type scope string

const (
	allCalls scope = "all"
	writes   scope = "writes"
	oneRoute scope = "one route"
)

// illness befalls the preferred cluster for lasts of every period.
type illness struct {
	symptom       symptom
	scope         scope
	share         float32
	status        int // after a change
	delay         time.Duration
	capacity      float64 // of an overloaded cluster, as a share of the rate
	lasts, period time.Duration
	// Afterwards the cluster is smaller, and fails the calls beyond its capacity, or it turns all away for the time of its start.
	smaller  bool
	starting time.Duration
}

// drawReturn makes the illness an outage that ends, with a cluster that returns smaller or late.
func (w *World) drawReturn(d dice) {
	i := &w.illness
	i.symptom, i.scope, i.share, i.lasts, i.period = oneOf(d, refuses, hangs, fails), allCalls, 1, d.seconds(5, 30), scored
	if i.smaller = !w.loop.tcp && d.chance(0.7); !i.smaller {
		i.starting = d.seconds(10, 60)
	}
}

// convalesce applies what follows the illness.
func (c *cluster) convalesce(q *request, a *answer) {
	i := &c.world.illness
	switch cured := c.world.onset + i.lasts; {
	case q.at < cured:
	case q.at < cured+i.starting, i.smaller && c.free-q.at > time.Second/2:
		a.status, a.took, a.turnedAway = http.StatusServiceUnavailable, 0, true
	case i.smaller:
		c.free = max(c.free, q.at) + scale(time.Second, 1/(i.capacity*c.world.rate))
	}
}

func drawIllness(d dice, w *World) illness {
	i := illness{scope: oneOf(d, allCalls, allCalls, allCalls, writes, oneRoute), share: float32(oneOf(d, 1, 1, d.between(0.05, 0.9))),
		symptom: oneOf(d, none, refuses, hangs, hangs, hangs, fails, fails, fails, failsLate, slows, slows, slows, breaks, rejects, overloads, oneOf(d, corrupts, stallsStreams)),
		delay:   d.seconds(0.5, w.timeout.Seconds()), capacity: d.between(0.3, 0.9), lasts: scored, period: scored}
	switch d.IntN(5) {
	case 0:
		i.lasts = d.seconds(5, 60)
	case 1:
		i.lasts = d.seconds(3, 20)
		i.period = i.lasts + d.seconds(5, 40)
	}
	return i
}

func (i illness) String() string {
	return fmt.Sprintf("%s (%.0f %% of %s, %.1f s) for %.0f of %.0f s", i.symptom, 100*i.share, i.scope, i.delay.Seconds(), i.lasts.Seconds(), i.period.Seconds())
}

func (w *World) strikes(q *request) bool {
	switch i := &w.illness; {
	case q.at < w.onset || (q.at-w.onset)%i.period >= i.lasts:
		return false
	case i.symptom == overloads:
		return true
	default:
		return q.illness < i.share && (i.scope == allCalls || i.scope == writes && w.routes[q.route].write || i.scope == oneRoute && q.route == 0)
	}
}

// sicken applies the illness to a right answer.
func (c *cluster) sicken(q *request, a *answer) {
	w := c.world
	if !w.strikes(q) {
		c.convalesce(q, a)
		return
	}
	switch i := &w.illness; i.symptom {
	case refuses:
		a.refused = true
	case hangs:
		a.took = time.Hour
	case fails:
		a.status, a.took = http.StatusInternalServerError, 0
	case failsLate:
		a.status, a.took = http.StatusGatewayTimeout, i.delay
	case slows:
		a.took += i.delay
	case breaks:
		a.breaksAfter = i.delay
	case rejects:
		a.status, a.took = http.StatusNotFound, 0
	case overloads:
		c.enqueue(q, a, i.capacity)
	case corrupts:
		a.wrongBody = true
	case stallsStreams:
		a.wrongBody = w.routes[q.route].stream
	case changes:
		a.status = i.status
	case waits:
		a.took += i.delay
	case none, idles:
	}
}
