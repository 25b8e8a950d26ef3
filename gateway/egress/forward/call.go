package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/process/stopwatch"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// MaxResends is how often a request that no pod has processed is sent to the same candidate again.
const MaxResends = 3

// maxBroken is how many connections to pods a request may break. It may be what crashes them.
const maxBroken = 2

// backoff bounds the wait before a second round. Like an attempt's timeout it doubles with each round in
// which no pod has got the request, up to maxTimes.
const backoff, maxTimes = 25 * time.Millisecond, 32

// Policy is how a request is retried.
type Policy struct {
	Retries federation.HTTPRetries
	// Affinity says that only one pod knows the client.
	Affinity bool
	// Budget bounds the search for a target that accepts each try.
	Budget time.Duration
}

// Call is one request's way to an answer. The caller sets the exported fields, and calls Run.
type Call struct {
	Request *httpproxy.Request
	Policy  Policy
	Targets Targets

	ctx        context.Context // the request's, with its deadline
	repeatable bool
	giveUp     time.Time // when the search for the next try's target ends
	stale      bool      // a try has met a connection that was closing
	current    Round

	sent     []federation.ClusterName // of each failed try that a pod may have seen
	home     federation.ClusterName   // the only cluster that a write may go to, once a pod there may have seen it
	keptIn   federation.ClusterName   // the only cluster that a read may go to, for as long as it accepts the read
	another  bool                     // the last try's cluster has another pod
	failures []failure
	broken   int                    // the tries whose connection to a pod has broken
	failedAt federation.ClusterName // of the first pod that has failed the request
	held     *Try                   // a failed response, which is the answer unless a better one comes
	lost     error                  // the latest *LostError
}

// Run tries targets until one answers. The answer's try is open, unless held says that the whole response
// is in First. The caller releases an open one.
func (c *Call) Run(ctx context.Context) (answer *Try, held bool, err error) {
	c.ctx, c.giveUp = ctx, stopwatch.Start().Add(c.Policy.Budget)
	c.repeatable = c.Policy.Retries.Attempts > 0 && c.Request.Repeatable()
	if answer, err = c.rounds(); answer != nil {
		return answer, false, nil
	}
	if c.held != nil && ctx.Err() == nil {
		return c.held, true, nil
	}
	return nil, false, cmp.Or(context.Cause(ctx), c.lost, err)
}

// rounds goes through the candidates again, with longer timeouts, while some were merely late.
func (c *Call) rounds() (*Try, error) {
	for times := time.Duration(1); ; {
		sends := len(c.sent)
		answer, again, err := c.round(times)
		if answer != nil || !again {
			return answer, err
		}
		if len(c.sent) == sends {
			times = min(2*times, maxTimes)
		}
		if len(c.sent) > 0 {
			c.pause(min(times*rand.N(backoff), time.Until(c.giveUp)))
		}
		if c.over(c.ctx) {
			return nil, err
		}
	}
}

// over says whether no further try may begin.
func (c *Call) over(ctx context.Context) bool { return ctx.Err() != nil || time.Until(c.giveUp) <= 0 }

// Round tries each cluster once, and a second pod there if it has one.
type Round struct {
	call  *Call
	times time.Duration
	sends int // the length of call.sent at its beginning

	final  bool // no try may follow: answer and err are the call's
	answer *Try
	err    error // else the last failure that was no denial
	again  bool  // another round may help
}

func (c *Call) round(times time.Duration) (answer *Try, again bool, err error) {
	r := &c.current
	*r = Round{call: c, times: times, sends: len(c.sent)}
	if c.Targets.Offer(c.ctx, r); r.final {
		return r.answer, false, r.err
	}
	if c.held != nil && len(c.sent) == r.sends {
		r.again = false // a request with an answer does not wait for a target that might give a better one
	}
	return nil, r.again, c.Targets.Exhausted(r.err)
}

// Try sends the request to a candidate, which ctx bounds the wait for. It returns false at the end of the round.
func (r *Round) Try(ctx context.Context, cand balance.Candidate) bool {
	c := r.call
	if c.over(ctx) {
		return false
	}
	if only := cmp.Or(c.home, c.keptIn); only != "" && cand.Cluster != only {
		return true
	}
	if slices.Contains(c.sent[r.sends:], cand.Cluster) { // its other gateways lead to the same pods
		return true
	}
	before := len(c.sent)
	answer, more, err := c.try(ctx, cand, r.times)
	if more && len(c.sent) > before && c.another {
		answer, more, err = c.try(ctx, cand, r.times)
	}
	if !more {
		r.final, r.answer, r.err = true, answer, err
		return false
	}
	denied, late := c.Targets.Failed(cand, err)
	if denied {
		return true
	}
	if err != nil {
		r.err = &ClusterError{cand.Cluster, err}
	}
	r.again = r.again || len(c.sent) > 0 && !Spent(err) || late
	return true
}

// try sends the request to one candidate's cluster. more says that another try may follow.
func (c *Call) try(ctx context.Context, cand balance.Candidate, times time.Duration) (answer *Try, more bool, err error) {
	for resends := 0; ; resends++ {
		t, err := c.Targets.Send(ctx, cand, Attempt{Times: times, Until: c.giveUp, Repeatable: c.Portable(), Stale: c.stale,
			Retry: slices.Contains(c.sent, cand.Cluster), FailedAt: c.failedAt, Avoid: c.avoid(cand.Cluster)})
		switch {
		case t == nil && tunnel.AskAgain(err) && !c.over(ctx):
			continue
		case t == nil:
			if !Spent(err) { // a write would go on to the next cluster too
				c.keptIn = ""
			}
			return nil, c.mayGoOn(err), err
		case err == nil:
			return c.judge(t)
		}
		c.close(t)
		seen, resent := !errors.Is(err, httpproxy.ErrUnprocessed), c.resends(err)
		if seen {
			c.seenIn(t.Cluster)
		}
		if seen || !resent { // a resend may find no pod, and the client must then learn that one may have seen the request
			c.lost = Lost(t.Cluster, err)
		}
		if !resent {
			return nil, c.MayRetry() && c.backOff(t), c.lost
		}
		if resends >= MaxResends || ctx.Err() != nil {
			return nil, true, err
		}
	}
}

// resends says whether a try that has ended with err is made again without counting as a retry. After a
// connection that was closing that happens once: the request itself may be what ends connections.
func (c *Call) resends(err error) bool {
	firstStale := errors.Is(err, httpproxy.ErrStale) && c.Repeatable() && !c.stale && c.broken < maxBroken && !c.Request.HalfClosed()
	c.stale = c.stale || firstStale
	return (firstStale || errors.Is(err, httpproxy.ErrUnprocessed)) && c.Request.Replayable()
}

// mayGoOn says whether another candidate may be tried after one has not accepted.
func (c *Call) mayGoOn(err error) bool {
	if lost, ok := errors.AsType[*LostError](err); ok {
		c.lost = lost
		c.seenIn(lost.Cluster)
		return c.Repeatable() && c.Request.Replayable()
	}
	return c.Request.Replayable()
}

// MayRetry says whether the policy allows another try after one that a pod may have seen.
func (c *Call) MayRetry() bool { return c.Repeatable() && c.MayEverRetry() }

// Repeatable says whether the request may reach two pods. A declared read of unknown length may once it has ended within the
// limit, which nobody waits for.
func (c *Call) Repeatable() bool {
	return c.repeatable || c.Request.IsRead() && c.Policy.Retries.Attempts > 0 && c.Request.Repeatable()
}

// Portable says whether the request may reach pods in two clusters. A write may not, even with an idempotency key:
// the clusters' databases share neither rows nor keys.
func (c *Call) Portable() bool { return c.Repeatable() && !c.Request.IsWrite() }

// seenIn notes that a pod of a cluster may have seen the request.
func (c *Call) seenIn(cluster federation.ClusterName) {
	if c.Request.IsWrite() {
		c.home = cluster
	}
}

// MayEverRetry is MayRetry, but also true for a declared read that has yet to end.
func (c *Call) MayEverRetry() bool {
	return (c.repeatable || c.Request.IsRead()) && c.broken < maxBroken && len(c.sent) < c.Policy.Retries.Attempts && c.ctx.Err() == nil && c.Request.Replayable() && !c.Request.HalfClosed()
}

// backOff counts a failed try, and waits as the policy says. It returns false if there is no time for another.
func (c *Call) backOff(t *Try) bool {
	c.sent = append(c.sent, t.Cluster)
	c.seenIn(t.Cluster)
	if wait := c.Policy.Retries.Backoff; wait > 0 {
		c.pause(wait + rand.N(wait/4+1))
	}
	c.giveUp = time.Now().Add(c.Policy.Budget)
	return c.ctx.Err() == nil
}

// judge says whether a response is the client's answer, or another pod shall be asked.
func (c *Call) judge(t *Try) (answer *Try, more bool, err error) {
	head := t.First.Head
	if !slices.Contains(c.Policy.Retries.Codes, c.Request.RetryStatus(head)) || !c.MayRetry() || head.AsksToWait() || c.Policy.Affinity {
		return t, false, nil
	}
	held, whole, err := t.Hold(t.First)
	switch {
	case err != nil:
		c.lost = Lost(t.Cluster, fmt.Errorf("its response with status %d has not ended", head.Status))
	case whole:
		t.First, c.held = held, t
	default:
		t.First = held
		return t, false, nil
	}
	c.close(t)
	return nil, c.Request.Replayable() && c.backOff(t), nil
}

func (c *Call) pause(d time.Duration) {
	select {
	case <-c.ctx.Done():
	case <-time.After(d):
	}
}
