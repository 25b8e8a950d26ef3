package regret

import (
	"fmt"
	"net/http"
	"time"
)

// standbyKind is how a standby differs from the preferred cluster while that is well.
type standbyKind string

const (
	well      standbyKind = "well"
	cold      standbyKind = "cold"
	queues    standbyKind = "small, queues"
	sheds     standbyKind = "small, sheds"
	readOnly  standbyKind = "read-only"
	different standbyKind = "different"
	flaky     standbyKind = "flaky"
	sluggish  standbyKind = "slow"
	collapses standbyKind = "fails later"
	asIll     standbyKind = "as ill"
	stale     standbyKind = "stale"
)

// standby is a cluster behind the preferred one. Its kind decides which fields apply.
type standby struct {
	kind       standbyKind
	rtt, delay time.Duration
	share      float32 // of the calls that its flaw spoils
	capacity   float64 // as a share of the rate
	status     int
	coldCalls  int
	after      time.Duration // from the onset to its collapse
}

func drawStandby(d dice) standby {
	s := standby{kind: oneOf(d, well, well, well, well, well, well, cold, cold, queues, sheds, readOnly, readOnly, different, different, flaky, sluggish, collapses, asIll, stale),
		rtt: d.seconds(0.01, 0.2), delay: d.seconds(0.7, 4), share: float32(oneOf(d, 1, d.between(0.05, 0.9))), capacity: d.between(0.15, 0.9),
		coldCalls: int(d.between(10, 200)), after: d.seconds(10, 90)}
	switch s.kind {
	case sheds:
		s.status = oneOf(d, http.StatusTooManyRequests, http.StatusServiceUnavailable)
	case readOnly:
		s.status = oneOf(d, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusInternalServerError)
	case different:
		s.status = oneOf(d, http.StatusFound, http.StatusBadRequest, http.StatusUnauthorized, http.StatusNotFound)
	default:
		s.status = http.StatusInternalServerError
	}
	return s
}

func (s standby) String() string {
	return fmt.Sprintf("%s (%.0f %%, %.1f s, capacity %.1f)", s.kind, 100*s.share, s.delay.Seconds(), s.capacity)
}

// answer is what a cluster makes of a request. Status 0 is a client that has given up.
type answer struct {
	status             int
	took, breaksAfter  time.Duration
	refused, wrongBody bool
	// turnedAway is an error that a proxy of TCP takes for an answer. The server then closes the connection.
	turnedAway bool
	// struck says that the illness has changed it.
	struck bool
}

// failed says that the call was refused, reset, given up, answered with a server error, or unanswered for 10 s.
func (a answer) failed() bool {
	return a.refused || a.breaksAfter > 0 || a.status == 0 || a.status >= http.StatusInternalServerError || a.took >= 10*time.Second
}

// cluster is the state of one cluster during one play.
type cluster struct {
	standby
	world  *World
	served int
	free   time.Duration // when its queue is empty
}

// clusters returns the preferred cluster, and then the standbys.
func (w *World) clusters() []cluster {
	all := []cluster{{world: w, standby: standby{kind: asIll}}}
	for _, s := range w.standbys {
		all = append(all, cluster{world: w, standby: s})
	}
	return all
}

func (c *cluster) serve(q *request) answer {
	w, a := c.world, answer{status: q.status, took: q.work + q.wait}
	if c.served++; q.noisy {
		a.status = http.StatusInternalServerError
	}
	switch flawed := q.flaw < c.share; {
	case c.kind == asIll:
		before := a
		c.sicken(q, &a)
		a.struck = a != before && !before.failed()
	case c.kind == cold && c.served <= c.coldCalls, c.kind == sluggish && flawed:
		a.took += c.delay
	case c.kind == readOnly && w.routes[q.route].write, (c.kind == different || c.kind == flaky) && flawed,
		c.kind == collapses && q.at > w.onset+c.after, c.kind == sheds && c.free-q.at > w.deadline/4:
		a.status, a.took = c.status, 0
	case c.kind == queues, c.kind == sheds:
		c.enqueue(q, &a, c.capacity)
	case c.kind == stale:
		a.wrongBody = flawed
	}
	if a.took += c.rtt; a.took > w.timeout+q.wait {
		a.status, a.took = 0, w.timeout+q.wait
	}
	return a
}

// serveOn is serve on the request's connection, if it has one. A failure closes that.
func serveOn(clusters []cluster, i int, q *request) answer {
	a := clusters[i].serve(q)
	if q.conn != nil {
		q.conn.cluster, q.conn.open = i, !a.refused && a.status != 0 && !a.resets()
	}
	return a
}

// resets says that a TCP connection is reset. The service's own errors are bytes like any other answer.
func (a answer) resets() bool { return a.struck && a.failed() }

// enqueue makes a call wait for those before it. One whose client leaves first costs no work.
func (c *cluster) enqueue(q *request, a *answer, capacity float64) {
	wait := max(0, c.free-q.at)
	if a.took += wait; wait < c.world.timeout {
		c.free = q.at + wait + scale(time.Second, 1/(capacity*c.world.rate))
	}
}

func (w *World) right(q *request, a answer) bool {
	status, deadline := q.status, w.deadline+q.wait
	switch i := &w.illness; {
	case i.symptom == changes && w.strikes(q):
		status = i.status
	case i.symptom == waits:
		deadline += i.delay
	}
	return a.status == status && a.took <= deadline && a.breaksAfter == 0 && !a.refused && !a.wrongBody
}
