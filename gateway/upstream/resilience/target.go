package resilience

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// The reasons why an attempt may not be made.
var (
	ErrFull   = errors.New("circuit breaker: the target is at its limit of connections, pending attempts or requests")
	ErrBudget = errors.New("retry budget is used up")
	// ErrPending is the ErrFull of too many attempts without an answer.
	ErrPending = fmt.Errorf("%w (%s)", ErrFull, limitPending)
	// ErrBacklog is a call that the target's gateways have refused for want of CPU, or would.
	ErrBacklog = errors.New("the cluster's gateways are short of CPU")
)

// Target is what this gateway makes of one cluster's share in one service port.
type Target struct {
	cfg Config
	now func() time.Duration

	mu       *sync.Mutex // of all targets of its port
	budget   budget
	breaker  breaker
	health   *degraded.Target
	evidence federation.Degradation // until illUntil
	illUntil time.Duration
	counters counters
}

// counters only grow.
type counters struct {
	shed    map[string]int // by limit
	retries int
	denied  int // retries, for want of budget
}

// Takes says whether the target takes its turn for one more call; if not, it goes
// behind those that do. chance is a random number from [0, 1).
func (t *Target) Takes(turn degraded.Turn, k degraded.Kind, chance float64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	return t.health.Takes(now, turn, k, chance) && !t.breaker.saturated(now, t.cfg)
}

// TakesSession is Takes for a call of a user's session; see degraded.Target.TakesSession.
func (t *Target) TakesSession(turn degraded.Turn, k degraded.Kind, chance, place float64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	return t.health.TakesSession(now, turn, k, chance, place) && !t.breaker.saturated(now, t.cfg)
}

// Trusted says whether the target gets all of its calls.
func (t *Target) Trusted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.health.State() == degraded.Trusted || t.health.State() == degraded.Suspected
}

// Call describes a connection or request that is about to be tried.
type Call struct {
	Kind degraded.Kind
	// RetryOf is the target of the same port whose budget pays for it; nil is no retry.
	RetryOf *Target
}

// Begin is called before an attempt to connect. The attempt is the caller's to Accept or Refuse.
func (t *Target) Begin(c Call) (*Attempt, error) { return t.beginCall(c, false) }

func (t *Target) beginCall(c Call, inTurn bool) (*Attempt, error) {
	if err := c.pay(t); err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if limit := t.breaker.full(t.cfg); limit != "" {
		return nil, t.shed(limit)
	}
	if !inTurn && t.breaker.window > 0 && t.breaker.refuses(t.now()) {
		t.countShed(limitCPU)
		return nil, ErrBacklog
	}
	t.breaker.use.Pending++
	return &Attempt{outcomes: t.begin(c, true), pending: true, acceptances: t.breaker.acceptances}, nil
}

// BeginRequest is called before an HTTP request is sent on a connection. Done ends it.
// The retry budget has counted the first request of a connection with its attempt.
func (t *Target) BeginRequest(c Call, first bool) (*Request, error) {
	if !first {
		if err := c.pay(t); err != nil {
			return nil, err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.takeRequest(); err != nil {
		return nil, err
	}
	return &Request{outcomes: t.begin(c, !first)}, nil
}

func (t *Target) takeRequest() error {
	if t.breaker.use.Requests >= t.cfg.MaxRequests {
		return t.shed("requests")
	}
	t.breaker.use.Requests++
	return nil
}

// begin enters a call. One that is no retry earns retries, if it counts. The caller holds the lock.
func (t *Target) begin(c Call, counts bool) outcomes {
	now := t.now()
	if counts && c.RetryOf == nil {
		t.budget.first(now, t.cfg)
	}
	return outcomes{t, t.health.Begin(now, c.Kind)}
}

func (t *Target) shed(limit string) error {
	if t.countShed(limit); limit == limitPending {
		return ErrPending
	}
	return fmt.Errorf("%w (%s)", ErrFull, limit)
}

func (t *Target) countShed(limit string) {
	if t.counters.shed == nil {
		t.counters.shed = map[string]int{}
	}
	t.counters.shed[limit]++
}

// pay takes a retry from its budget. One at a target that fails nearly all calls gets nothing of the budget's minimum,
// which is kept for those that may help.
func (c Call) pay(at *Target) error {
	t := c.RetryOf
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	cfg := t.cfg
	if at.failsAll() {
		cfg.RetryMin = 0
	}
	if !t.budget.take(t.now(), cfg) {
		t.counters.denied++
		return ErrBudget
	}
	t.counters.retries++
	return nil
}

// Attempt is one connection from before it is there to its end. Except for Tell, it is used by one
// goroutine.
type Attempt struct {
	outcomes
	acceptances uint64  // the breaker's count when it began
	request     Request // see the method Request
	pending     bool
	done        bool
}

// Delayed says that the target's gateways have kept the attempt waiting, for want of CPU. It has the effect of Backlogged
// on further attempts.
func (a *Attempt) Delayed() {
	a.t.mu.Lock()
	defer a.t.mu.Unlock()
	a.t.breaker.backlogged(a.t.now(), a.acceptances, a.t.cfg)
}

// Accepted says that an endpoint has taken the connection. Ended has to follow.
func (a *Attempt) Accepted() {
	a.t.mu.Lock()
	defer a.t.mu.Unlock()
	a.pending = false
	a.t.breaker.accepted(a.t.now)
	a.call.Accepted()
}

// Request is BeginRequest for an attempt that carries a single request, and is called once. Both are one call.
func (a *Attempt) Request() (*Request, error) {
	a.t.mu.Lock()
	defer a.t.mu.Unlock()
	if err := a.t.takeRequest(); err != nil {
		return nil, err
	}
	a.request.outcomes = a.outcomes
	return &a.request, nil
}

// Ill is that of the attempt's target.
func (a *Attempt) Ill() bool { return a.t.Ill() }

// Verdict is whose fault a failure was.
type Verdict uint8

// The verdicts.
const (
	Nobodys    Verdict = iota // the client's, the way's, a gateway's: not the service's
	Services                  // no endpoint took it, or what took it broke
	TooMuch                   // the target has no room
	NoFailure                 // it was served
	Backlogged                // the target's gateways are short of CPU
)

// Refused ends an attempt that nobody has accepted.
func (a *Attempt) Refused(v Verdict) {
	a.t.mu.Lock()
	defer a.t.mu.Unlock()
	if a.done || !a.pending {
		return
	}
	a.done = true
	a.t.breaker.answered()
	outcome := degraded.Declined
	switch v {
	case Services:
		outcome = degraded.Refused
	case TooMuch:
		a.t.breaker.overloaded(a.t.now())
	case Backlogged:
		a.t.breaker.backlogged(a.t.now(), a.acceptances, a.t.cfg)
	}
	a.call.End(a.t.now(), outcome)
}

// Ended ends a connection that was accepted.
func (a *Attempt) Ended(v Verdict) {
	a.t.mu.Lock()
	defer a.t.mu.Unlock()
	if a.done || a.pending {
		return
	}
	a.done = true
	a.t.breaker.use.Connections--
	if a.Sampled() {
		a.call.End(a.t.now(), v.outcome())
	}
}

// Request is one HTTP request at a target.
type Request struct {
	outcomes
	done bool
}

// Answered tells of the answer as soon as it is known; the request may go on.
func (r *Request) Answered(v Verdict) { r.Tell(v.outcome()) }

// Done gives the request's place back. A second call has no effect.
func (r *Request) Done() {
	r.t.mu.Lock()
	defer r.t.mu.Unlock()
	if !r.done {
		r.done = true
		r.t.breaker.use.Requests--
	}
}
