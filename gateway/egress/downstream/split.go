package downstream

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// waited is how long the try has waited for its answer by now.
func (t *try) waited() time.Duration { return time.Since(t.r.began) - t.after - t.r.req.Uploading() }

// countTime counts the try's time, once. Any goroutine may call it.
func (t *try) countTime(s telemetry.Split) {
	if r := t.r; !t.timed.Swap(true) {
		if t == &r.first {
			s.Own += r.search.Queued
		}
		r.b.requests.Timed(r.search.Table, t.Cluster, r.spoken, s)
	}
}

// timeAnswer counts the time of a try whose response has just begun.
func (t *try) timeAnswer() {
	took, told := t.waited(), httpproxy.Timing{}
	if t.up.Pooled != nil {
		told = t.up.Pooled.Timing(took)
	} else if t.stream != nil {
		told = t.stream.Timing()
	}
	split := t.up.Split(t.r.search.Connector, took, told)
	if t.stream != nil {
		split.Outliers = t.stream.Note().Outliers
	}
	t.countTime(split)
}

// timeSilence says who has left an accepted try without an answer, and counts its time if that is the pod. Any goroutine
// may call it.
func (t *try) timeSilence() table.Source {
	c, took := t.r.search.Connector, t.waited()
	by := t.up.Silence(c, took)
	if by == table.SourcePod {
		s := t.up.Split(c, took, httpproxy.Timing{})
		s.Known = telemetry.PodUnanswered
		t.countTime(s)
	}
	return by
}

// blame says who has made an accepted try fail, if it has. It is called before the try is closed.
func (t *try) blame() {
	r, outcome := t.r, t.Result().Outcome
	answered, search := t.First.Head != nil, &r.search
	switch {
	case outcome == httpproxy.Served && t.Err() == nil, outcome == httpproxy.Abandoned:
	case r.callerLeft(t.ctx):
		if search.FailedBy = table.SourceCaller; !answered && outcome == httpproxy.Failed {
			t.timeSilence()
		}
	case !answered && (t.TimedOut() || errors.Is(t.ctx.Err(), context.DeadlineExceeded)):
		t.blameTimeout(outcome == httpproxy.Failed)
	case outcome == httpproxy.Served:
		t.blameBreak()
	case forward.CutOff(t.Stream):
		search.BlameCut(t.Cluster, t.Stream)
	case outcome == httpproxy.Failed:
		search.Blame(t.Cluster, table.SourcePod, t.podFailure())
	case !answered: // as when a pod closes an idle connection: only a call that ends so has failed
		search.NoteFailure(table.SourcePod, t.podFailure())
	}
}

// blameBreak is blame for a response that began well and has not ended. That fails the call, and no try.
func (t *try) blameBreak() {
	if timeout := t.r.timeoutOf(t.Err()); timeout.Kind != table.ErrorUnknown {
		t.r.search.NoteFailure(table.SourceRule, timeout)
	} else if how := t.podFailure(); how.Kind != table.ErrorUnknown && !forward.CutOff(t.Stream) {
		t.r.search.NoteFailure(table.SourcePod, how)
	}
}

// podFailure is what the try's pod has done wrong, and on which port.
func (t *try) podFailure() table.Failure {
	how := t.Failure()
	if t.up.Pooled != nil {
		how.PodPort = t.up.Pooled.Note().Port
	} else if t.stream != nil {
		how.PodPort = t.stream.Note().Port
	}
	return how
}

// timeoutOf says which configured timeout has caused err. It is zero for a client's own deadline, and for any other error.
func (r *request) timeoutOf(err error) table.Failure {
	backend, ofBackend := errors.AsType[backendTimeoutError](err)
	switch timeout, _ := errors.AsType[timeoutError](err); {
	case timeout.by == byPolicy:
		return table.Failure{Kind: table.ErrorPolicyTimeout, Timeout: timeout.after}
	case timeout.by == byRule:
		return table.Failure{Kind: table.ErrorRouteTimeout, Timeout: timeout.after}
	case ofBackend:
		return table.Failure{Kind: table.ErrorBackendTimeout, Timeout: time.Duration(backend)}
	case errors.Is(err, httpproxy.ErrTimeout):
		return table.Failure{Kind: table.ErrorTryTimeout, Timeout: cmp.Or(r.search.Route.HTTP.PerTryTimeout, r.b.s.srv.cfg.ResponseTimeout)}
	}
	return table.Failure{}
}

// blameUnaccepted is blame for a try that its candidate has not accepted. A timeout that is too short for a sound link is not the link's fault.
func (r *request) blameUnaccepted(cand balance.Candidate, err error) {
	switch timeout := r.timeoutOf(err); {
	case r.callerLeft(r.ctx):
		r.search.FailedBy = table.SourceCaller
	case timeout.Kind != table.ErrorUnknown && !cand.Local && r.search.Connector.Reaches(cand, timeout.Timeout):
		if r.search.FailedBy != table.SourcePod { // the tries before it may have used up the time
			r.search.NoteFailure(table.SourceRule, timeout)
		}
	default:
		r.search.BlameRefusal(cand, err)
	}
}

// callerLeft says whether the request's client has gone, or its own deadline has ended ctx.
func (r *request) callerLeft(ctx context.Context) bool {
	timeout, _ := errors.AsType[timeoutError](context.Cause(ctx))
	return timeout.by == byClient || r.req.Summary().ClientGone
}

// blameTimeout is blame for a try that a timeout has ended. fair says that a sound pod could have answered in that time.
func (t *try) blameTimeout(fair bool) {
	search, timeout := &t.r.search, t.r.timeoutOf(t.Err())
	if !fair && t.up.Sound(search.Connector, t.waited()) {
		search.NoteFailure(table.SourceRule, timeout)
		return
	}
	search.Blame(t.Cluster, t.timeSilence(), timeout)
}

// failedBy says who has made the request fail, if it has. sent is what its client has got.
func (r *request) failedBy(sent *httpproxy.Summary) table.Source {
	switch {
	case r.left.Load(), sent.ClientGone:
		return table.SourceCaller
	case sent.Own == nil && sent.Complete:
		return table.SourcePod
	case sent.Own != nil && (sent.Own.Type == configurationError || sent.Own.Status == http.StatusServiceUnavailable && r.req.Context().Err() != nil):
		return table.SourceRule // a route, or a review that has ended the request
	}
	return r.search.FailedBy
}

// failure says how the request has failed, if by has made it fail.
func (r *request) failure(sent *httpproxy.Summary, by table.Source) table.Failure {
	switch {
	case sent.Own == nil && sent.Complete:
		return table.Failure{Kind: table.ErrorStatus}
	case sent.Own != nil && sent.Own.Type == configurationError:
		return table.Failure{Kind: table.ErrorInvalidRoute}
	case sent.Own != nil && sent.Own.Status == http.StatusNotFound:
		return table.Failure{Status: table.StatusNoRule}
	case by == r.search.FailedBy && by != table.SourceCaller:
		return r.search.Failure
	}
	return table.Failure{}
}
