package admission

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission/internal/backlog"
)

// NoCPU is the reason to refuse a call that has waited too long for its start.
const NoCPU = "cpu"

// Call is a new request, connection or flow.
type Call struct {
	Port     federation.ServicePort
	Priority federation.Priority
	// Inbound says that a peer's gateway has sent it.
	Inbound bool
	// Timeout is how long its client waits for an answer; 0 is unknown.
	Timeout time.Duration
}

// queueKey tells a port's queues apart: its local calls, those of peers, and the connections at its listener.
type queueKey struct {
	port              federation.ServicePort
	inbound, listener bool
}

// weight is a port's share of the CPU beside other busy ones.
func (c *Call) weight() float64 {
	switch c.Priority {
	case federation.PriorityHigh:
		return 16
	case federation.PriorityLow:
		return 1
	default:
		return 4
	}
}

func (c *Call) key() queueKey { return queueKey{port: c.Port, inbound: c.Inbound} }

// TryStart says whether there is CPU time for a call now. If not, the caller passes it to Enqueue.
func (r *Room) TryStart(call Call) bool {
	if r == nil || r.CPU == nil {
		return true
	}
	c, now := r.CPU, r.CPU.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queue(now, call.key(), &call).Start(now, backlog.Call{Arrived: now})
}

// Enqueue has a call wait without a goroutine, whose stack would cost more than the call. decide is told once whether
// it starts. It must neither block nor start another call.
func (r *Room) Enqueue(call Call, decide func(waited time.Duration, start bool)) {
	r.noteWait()
	c, now := r.CPU, r.CPU.now()
	w := backlog.Waiter{Call: backlog.Call{Arrived: now, Timeout: call.Timeout}, Decide: decide}
	if call.Inbound {
		w.Decide = func(waited time.Duration, start bool) {
			c.inboundWait.note(now+waited, waited)
			decide(waited, start)
		}
	}
	c.enqueue(now, call.key(), &call, w)
}

// TurnAway says whether so many local calls come to a port that the next one should be refused without a look at it.
func (r *Room) TurnAway(port federation.ServicePort) bool {
	if r == nil || r.CPU == nil {
		return false
	}
	c, now := r.CPU, r.CPU.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.scheduler.TurnsAway(now, queueKey{port: port})
}

// Start is TryStart and Enqueue for a call that has a goroutine already.
func (r *Room) Start(call Call) bool {
	return r.TryStart(call) || r.CPU.await(call.key(), &call, backlog.Call{Arrived: r.CPU.now(), Timeout: call.Timeout})
}

// acceptEvery is the common pace of all listeners whose ports have a long queue of requests. A client without an answer
// dials again, and even to refuse each such connection would take much of the CPU. In the kernel's queue it costs nothing.
const acceptEvery, maxAcceptPause = 20 * time.Millisecond, 500 * time.Millisecond

// gonePerPause connections whose clients have gone leave the kernel's queue in one such step: live ones wait behind them.
const gonePerPause = 4

// pacedBound is as many connections as a listener reaches in time at that pace.
const pacedBound = int(backlog.MaxWait / acceptEvery)

// Connection is a listener's next one.
type Connection struct {
	Call
	// Age is how long it has waited in the kernel, and Gone says that its client has given up meanwhile.
	Age  time.Duration
	Gone bool
}

// AdmitConnection is Start for a listener. The caller accepts no other connection meanwhile, and resets one that is
// refused. bound is told how many may wait in the kernel from now on; 0 is any number.
func (r *Room) AdmitConnection(conn Connection, bound func(length int)) bool {
	if r == nil || r.CPU == nil {
		return true
	}
	c, key, now := r.CPU, queueKey{port: conn.Port, listener: true}, r.CPU.now()
	arrival := backlog.Call{Arrived: now - conn.Age, Gone: conn.Gone}
	c.mu.Lock()
	q, congested := c.queue(now, key, &conn.Call), c.scheduler.Congested(conn.key())
	if q.Bound(now) > 0 && c.scheduler.Late(now, conn.key()) { // or each empty queue would let a crowd in
		congested = max(congested, 1)
	}
	if congested > 0 {
		q.Delay(now)
	}
	dropped := q.Drop(now, arrival)
	started, length := !dropped && q.Start(now, arrival), q.Bound(now)
	pauses := !conn.Gone || q.Drops()%gonePerPause == 0
	c.mu.Unlock()
	if congested > 0 {
		length = min(length, pacedBound)
	}
	if !started || length > 0 {
		r.noteWait()
	}
	if bound(length); pauses {
		time.Sleep(min(time.Duration(congested)*acceptEvery, maxAcceptPause))
	}
	return started || !dropped && c.await(key, &conn.Call, arrival)
}

// noteWait holds the garbage collector back.
func (r *Room) noteWait() {
	if r.Memory != nil {
		r.Memory.rush.waits()
	}
}

// queue finds the queue for a call, and has Run end the round in time. The caller holds the lock.
func (c *CPU) queue(now time.Duration, key queueKey, call *Call) *backlog.Queue {
	if now-c.calledAt >= idleTick || c.scheduler.HalfUsed() {
		c.hurry()
	}
	c.calledAt = now
	return c.scheduler.Queue(now, key, call.weight())
}

func (c *CPU) enqueue(now time.Duration, key queueKey, call *Call, w backlog.Waiter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if running := c.due.Load() != 0; !running || !c.queue(now, key, call).Wait(now, w) {
		w.Decide(0, !running)
	}
	c.hurry()
}

func (c *CPU) await(key queueKey, call *Call, arrival backlog.Call) bool {
	decision := make(chan bool, 1) // from Decide, once
	c.enqueue(c.now(), key, call, backlog.Waiter{Call: arrival, Decide: func(_ time.Duration, start bool) { decision <- start }})
	return <-decision
}
