package egress

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// maxSends is how often a request is sent at most, whatever the retry budget has left.
const maxSends = 3

// backoff bounds the wait before a second round; it doubles.
const backoff = 25 * time.Millisecond

// lostError is the end of a request that an endpoint may have seen.
type lostError struct{ cause error }

func (e *lostError) Error() string { return "no answer to a request that was sent: " + e.cause.Error() }
func (e *lostError) Unwrap() error { return e.cause }

// forward is one request's way to an answer.
type forward struct {
	s   *session
	req *http.Request
	way *search
	// body is a repeatable request's; nil with repeatable set is none.
	body       []byte
	repeatable bool
	upload     io.ReadCloser // any other request's body, from its beginning; nil is none
	rested     bool          // the link has served others, and its endpoint may have hung up meanwhile
	given      time.Duration // what was left until the deadline at the latest send, if there is one
	sends      int
	last       *http.Response // a failure that is the answer if nothing better comes
	lost       error          // the last time that an endpoint may have seen it, in vain
}

// RoundTrip implements http.RoundTripper: it finds the request's target, and another one
// if it may.
func (f *front) RoundTrip(req *http.Request) (*http.Response, error) {
	s := req.Context().Value(sessionKey{}).(*session)
	table := f.e.deps.Table()
	route, ok := table.Routes[s.port]
	if !ok {
		return nil, errNoRoute
	}
	if shed(route) {
		return nil, errShed
	}
	if s.h2 && f.e.deps.Room.Full() { // each of its streams may hold as much as a new client
		return nil, errNoRoom
	}
	w := &forward{s: s, req: req, upload: req.Body, way: &search{table: table, route: route, rec: &telemetry.Access{}, client: s.client}}
	if err := w.keep(f.e.cfg.MaxEarly); err != nil {
		return nil, err
	}
	res, err := w.run()
	code := "none"
	if err == nil {
		code = fmt.Sprintf("%dxx", res.StatusCode/100)
		f.e.deps.Recorder.Calls().Served(s.port)
	} else if req.Context().Err() == nil {
		f.e.deps.Recorder.Calls().Failed(s.port)
		f.e.forbidden(route, err)
	}
	f.e.metrics.requests.WithLabelValues(s.port.String(), string(w.way.rec.Cluster), code).Inc()
	return res, err
}

// keep finds out whether the request may be sent twice, and reads its body if so: by its
// method or the client's own key it has to be idempotent, and small.
func (w *forward) keep(limit int) error {
	if !idempotent(w.req) || w.req.ContentLength < 0 || w.req.ContentLength > int64(limit) {
		return nil
	}
	if w.req.Header.Get("Expect") != "" { // reading the body would answer for the endpoint
		return nil
	}
	w.repeatable = true
	w.way.ahead = w.req.ContentLength+headerSize(w.req) <= int64(limit)
	if w.req.Body == nil || w.req.ContentLength == 0 {
		return nil
	}
	w.body = make([]byte, w.req.ContentLength)
	_, err := io.ReadFull(w.req.Body, w.body)
	return err
}

// headerSize is about how many bytes a request's header has.
func headerSize(r *http.Request) int64 {
	n := len(r.Method) + len(r.RequestURI) + len(r.Host) + 64
	for name, values := range r.Header {
		for _, v := range values {
			n += len(name) + len(v) + 4
		}
	}
	return int64(n)
}

func idempotent(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete:
		return true
	}
	return r.Header.Get("Idempotency-Key") != ""
}

// run goes through the candidates until there is an answer. As for connections, those
// that were merely late are tried again with more patience.
func (w *forward) run() (*http.Response, error) {
	ctx, cancel := context.WithTimeoutCause(w.req.Context(), w.s.f.e.cfg.ConnectBudget, errBudget)
	defer cancel()
	for times := time.Duration(1); ; times *= 2 {
		res, again, err := w.round(ctx, times)
		switch {
		case res != nil:
			return res, nil
		case again && ctx.Err() == nil:
			if w.sends > 0 { // what is asked again is not asked at once
				pause(ctx, times*rand.N(backoff)) //nolint:gosec // jitter
			}
		case w.last != nil:
			return w.last, nil
		case w.lost != nil && w.req.Context().Err() == nil:
			return nil, w.lost
		default:
			return nil, err
		}
	}
}

// round tries each candidate once. again says that another round may help.
func (w *forward) round(ctx context.Context, times time.Duration) (res *http.Response, again bool, err error) {
	e := w.s.f.e
	last, sends, wait := errNoTarget0, w.sends, patient{e: e}
	defer wait.over()
	had := map[federation.ClusterName]bool{} // clusters that have failed it: another of their gateways leads to the same endpoints
	for cand := range wait.candidates(e.input(w.way)) {
		if ctx = wait.turn(ctx); ctx.Err() != nil || w.sends == maxSends {
			break
		}
		if had[cand.Cluster] {
			continue
		}
		before := w.sends
		res, more, err := w.try(ctx, cand, times)
		had[cand.Cluster] = w.sends > before
		if err == nil && res != nil || !more {
			return res, false, err
		}
		if err != nil {
			last = fmt.Errorf("%s %s: %w", cand.Cluster, cand.Gateway.Instance, err)
		}
		again = again || w.sends > 0 && !spent(err) || e.late(cand, err)
	}
	if w.last != nil && w.sends == sends {
		again = false // whoever has an answer waits for nobody who may give a better one
	}
	if err := w.req.Context().Err(); err != nil {
		return nil, false, err
	}
	return nil, again && w.sends < maxSends, fmt.Errorf("%w: %w", errNoTarget, last)
}

// spent says that a target gets no more for now: it takes seconds until that changes.
func spent(err error) bool {
	return errors.Is(err, resilience.ErrBudget) || errors.Is(err, resilience.ErrFull)
}

// try sends the request to one candidate's cluster. more says that another one may be
// tried.
func (w *forward) try(ctx context.Context, cand balance.Candidate, times time.Duration) (res *http.Response, more bool, err error) {
	if why := w.s.f.e.deps.Permits(w.s.port, cand.Cluster); why != nil { // a link may be older than the rule
		w.s.f.e.deps.Recorder.Forbidden(telemetry.Egress, why)
		return nil, true, why
	}
	wrongTunnel := func(err error) bool { return tunnel.WrongTunnel(err) && ctx.Err() == nil }
	for tries := 0; ; tries++ {
		again := func(refusal error) bool {
			return wrongTunnel(refusal) || refusal != nil && ctx.Err() == nil && tries < maxSends && w.stays(cand.Cluster)
		}
		l, old, err := w.s.reach(ctx, w.way, cand, times)
		if wrongTunnel(err) {
			continue
		}
		if err != nil {
			return nil, true, err
		}
		w.way.rec.Cluster, w.way.rec.Gateway = l.cand.Cluster, l.cand.Gateway.Instance
		if !w.way.ahead {
			err := l.accepted(ctx)
			if again(err) {
				continue
			}
			if err != nil {
				return nil, true, w.refused(l, err)
			}
		}
		r, err := w.s.f.e.target(w.s.port, l.cand.Cluster).BeginRequest(w.way.asked[l.cand.Cluster], !l.begun.Swap(true))
		if err != nil {
			return nil, true, err
		}
		w.rested = old
		res, sent, err := w.send(l, r)
		if err != nil && w.way.ahead {
			refusal := l.accepted(ctx)
			if sent && errors.Is(refusal, errSilence) {
				w.lost = &lostError{refusal}
			}
			if again(refusal) {
				continue
			}
			if refusal != nil {
				return nil, true, w.refused(l, refusal)
			}
		}
		if err != nil && !sent && (old || unprocessed(err)) && tries < maxSends {
			continue // the connection had ended meanwhile, or was about to
		}
		return w.judge(res, sent, err)
	}
}

// stays says whether an older link takes a request whose new one was refused.
func (w *forward) stays(c federation.ClusterName) bool {
	old, _ := w.s.find(c)
	if old == nil {
		return false
	}
	old.renewIn(w.s.f.e.cfg.LinkAge) // or each request would be refused first
	w.way.ahead = false              // a link whose gateway goes is left all the same, and shall be for an accepted one
	return true
}

// refused notes that nobody has accepted a link that seemed to be one.
func (w *forward) refused(l *link, err error) error {
	if reached(err) {
		w.way.ask(l.cand.Cluster)
	}
	return err
}

// send sends the request on a link. sent says that its endpoint may have seen it.
func (w *forward) send(l *link, r *resilience.Request) (*http.Response, bool, error) {
	if deadline, bounded := w.req.Context().Deadline(); bounded {
		w.given = time.Until(deadline)
	}
	var sent atomic.Bool
	x := &exchange{forward: w, link: l, request: r}
	ctx, cancel := context.WithCancel(w.req.Context())
	x.cancel = cancel
	var up *upload
	out := w.req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }}))
	switch {
	case w.body != nil:
		out.Body = io.NopCloser(bytes.NewReader(w.body))
	case w.repeatable:
		out.Body = nil
	case w.upload != nil:
		x.uploading.Store(true)
		x.unread, _ = w.req.Context().Value(requestBody{}).(io.Closer)
		up = &upload{open: &x.uploading, unread: x.unread, body: w.upload}
		if w.s.h2 {
			up.room = w.s.f.e.cfg.MaxEarly
		}
		out.Body = up
	}
	x.stop = context.AfterFunc(l.wire.life, x.lost) // last: the connection may have ended already
	x.forget = context.AfterFunc(w.req.Context(), x.release)
	res, err := l.RoundTrip(out)
	if err != nil {
		if expired(w.req.Context()) || ctx.Err() != nil {
			err = cmp.Or(w.req.Context().Err(), errWireGone)
		}
		defer x.end()
		return nil, w.seen(l, r, up, sent.Load(), err), err
	}
	if up != nil {
		up.answered()
	}
	x.follow(res)
	return res, true, nil
}

// seen says whether an endpoint may have seen a request that was sent and has failed, and blames it
// then. What nobody has seen can be sent again, as long as all of its body is there.
func (w *forward) seen(l *link, r *resilience.Request, up *upload, sent bool, err error) bool {
	hungUp := w.rested && w.repeatable && errors.Is(err, io.EOF)
	if sent && !unprocessed(err) && !hungUp {
		if l.accepted(w.req.Context()) == nil {
			r.Answered(w.blame(l, up, err))
		}
		return true
	}
	if up != nil {
		w.upload = up.again()
	}
	return up != nil && w.upload == nil
}

// judge says whether an answer is the client's, or another target shall be asked.
func (w *forward) judge(res *http.Response, sent bool, err error) (*http.Response, bool, error) {
	if !sent {
		return nil, w.req.Context().Err() == nil, err
	}
	w.sends++
	w.way.ask(w.way.rec.Cluster)
	may := w.repeatable && w.sends < maxSends && w.req.Context().Err() == nil
	if err != nil {
		w.lost = &lostError{err}
		return nil, may, w.lost
	}
	if may && !w.way.route.Affinity && passing(res.StatusCode) && w.hold(res) { // with affinity no other pod knows the client
		return nil, true, nil
	}
	return res, false, nil
}

// passing says whether a status is likely to be another one elsewhere.
func passing(status int) bool {
	return status == http.StatusBadGateway || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
}

// maxHeld bounds the body of a failure that is kept while another target is asked, and holdWithin
// how long its end is waited for.
const maxHeld, holdWithin = 16 << 10, time.Second

// hold keeps a whole failure, so that its connection is free. False is too long a body:
// then the failure is the answer.
func (w *forward) hold(res *http.Response) bool {
	if res.ContentLength > maxHeld {
		return false
	}
	rest := res.Body.(*answered)
	late := time.AfterFunc(holdWithin, rest.x.cancel)
	body, err := io.ReadAll(io.LimitReader(rest, maxHeld+1))
	if late.Stop() && len(body) > maxHeld {
		res.Body = behind(body, rest)
		return false
	}
	_ = rest.Close()
	if err != nil || len(body) > maxHeld { // its status and header still say more than ours would
		body, res.ContentLength, res.Trailer = nil, 0, nil
		res.Header.Set("Content-Length", "0")
		res.Header.Del("Content-Encoding")
	}
	res.Body, w.last = io.NopCloser(bytes.NewReader(body)), res
	return true
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
