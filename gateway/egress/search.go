package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

var (
	errNoRoute  = errors.New("no route for the service")
	errNoTarget = errors.New("no target has accepted")
	errSilence  = errors.New("no answer to OPEN in time")
	// errUnanswered is a silence of which we know that the peer gateway has read the OPEN.
	errUnanswered = fmt.Errorf("%w, though the gateway has read it", errSilence)
	errBudget     = errors.New("connect budget is used up")
	errNoTarget0  = errors.New("the route has no target")
	errShed       = errors.New("no target has headroom: the service's priority class is shed")
	errNoRoom     = errors.New("this gateway is at capacity")
)

// search is one client's way through the candidates of a route.
type search struct {
	// egress is set where the client may leave a path that becomes suspect.
	egress *Egress
	// link is set for an HTTP client's own connection to a pod.
	link  bool
	table *table.Table
	route table.Route
	first *early // nil without early data
	// ahead is set where what follows may be sent before the answer, and elsewhere after a
	// failure: try then does not wait for it.
	ahead bool
	// request is set where one HTTP request needs a pod, and no connection.
	request tunnel.HTTPRequest
	// upload and download are the expected sizes of that request and its response.
	upload, download int64
	rec              *telemetry.Access
	// client is whom an endpoint is told of, if it wants to know.
	client netip.AddrPort
	// caller is the client's identity; zero unless an access rule needs it and it is known.
	caller  access.Caller
	denials denials
	// asked are the clusters whose service may have seen this client already: another
	// try there is a retry, and needs budget.
	asked map[federation.ClusterName]bool
	// failedAt is the cluster whose retry budget has yet to pay for the next try; empty is none.
	failedAt federation.ClusterName
	kind     degraded.Kind
	// call records the attempts; nil unless the client is sampled.
	call *tracing.Call
}

func (s *search) ask(c federation.ClusterName) {
	if s.asked == nil {
		s.asked = map[federation.ClusterName]bool{}
	}
	s.asked[c] = true
}

// shed says whether one more client is among those that nothing has headroom for.
func shed(r table.Route) bool {
	return r.Shed > 0 && rand.N(1000) < int(r.Shed) //nolint:gosec // spreads load
}

// connect tries the candidates in order until one accepts. Where a peer whose path
// lives was merely late, so is this machine or that one, and all are tried again with
// twice the patience: a reset would be the worse answer to a client that can still wait.
func (e *Egress) connect(ctx context.Context, s *search) (_ upstream, err error) {
	defer func() { s.call.Connected(err) }()
	if shed(s.route) {
		return upstream{}, errShed
	}
	ctx, cancel := context.WithTimeoutCause(ctx, e.cfg.ConnectBudget, errBudget)
	defer cancel()
	for times := time.Duration(1); ; times *= 2 {
		up, late, err := e.round(ctx, s, times)
		if err == nil || !late || ctx.Err() != nil {
			return up, err
		}
	}
}

// round tries each candidate once, with times the patience of an attempt. late says
// that one with a living path did not answer in time, or was just going: its successor at
// the same address may take the next try.
func (e *Egress) round(ctx context.Context, s *search, times time.Duration) (up upstream, late bool, err error) {
	last, wait := errNoTarget0, patient{e: e}
	defer wait.over()
	for cand := range wait.candidates(e.input(s)) {
		if ctx = wait.turn(ctx); ctx.Err() != nil {
			return upstream{}, late, fmt.Errorf("%w: %w; the last attempt: %w", errNoTarget, context.Cause(ctx), last)
		}
		if s.denials.has(cand.Cluster) {
			continue
		}
		s.traceAttempt(cand)
		if err = e.authorize(s, cand); err == nil {
			up, err = e.attempt(ctx, s, cand, times)
		}
		if s.traceAcceptance(err); err == nil {
			return up, late, nil
		}
		if s.denials.note(cand.Cluster, err) {
			continue
		}
		last = fmt.Errorf("%s %s: %w", cand.Cluster, cand.Gateway.Instance, err)
		var gone *clientGone
		if errors.As(err, &gone) {
			return upstream{}, false, fmt.Errorf("%w: %w", errNoTarget, last)
		}
		late = late || e.late(cand, err)
	}
	return upstream{}, late, fmt.Errorf("%w: %w", errNoTarget, s.denials.cause(last))
}

// late says whether a candidate that did not accept may do so in another round.
func (e *Egress) late(cand balance.Candidate, err error) bool {
	return (errors.Is(err, errSilence) || errors.Is(err, tunnel.ErrSuspect) || tunnel.Leaving(err)) && e.lives(cand)
}

// attempt tries one candidate, if its breaker and its retry budget have room.
func (e *Egress) attempt(ctx context.Context, s *search, cand balance.Candidate, times time.Duration) (upstream, error) {
	if why := e.permits(s.route.Port, cand); why != nil {
		e.deps.Recorder.Forbidden(telemetry.Egress, why)
		return upstream{}, why
	}
	a, err := e.routeTarget(&s.route, cand.Cluster).BeginCall(e.callAt(s, cand.Cluster))
	if err != nil {
		e.deps.Recorder.Attempt(cand.Cluster, outcome(err))
		return upstream{}, err
	}
	s.failedAt = "" // if this candidate does not accept, the next one is still the same try
	s.rec.Attempts++
	s.rec.Cluster, s.rec.Gateway = cand.Cluster, cand.Gateway.Instance
	up, err := e.try(ctx, s, cand, times)
	if up.attempt = a; s.link { // its requests are judged, each by itself
		a.Tell(degraded.Void)
	}
	if err == nil && up.patience > 0 {
		return up, nil
	}
	if !needsDedicated(err) {
		e.deps.Recorder.Attempt(cand.Cluster, outcome(err))
	}
	if err != nil {
		e.refused(ctx, a, cand, err)
		if reached(err) {
			s.ask(cand.Cluster)
		}
		return upstream{}, err
	}
	a.Accepted()
	return up, nil
}

// callAt describes the search's next try, which goes to a cluster.
func (e *Egress) callAt(s *search, c federation.ClusterName) resilience.Call {
	call := resilience.Call{Kind: s.kind}
	if s.failedAt != "" || s.asked[c] {
		call.RetryOf = e.routeTarget(&s.route, cmp.Or(s.failedAt, c))
	}
	return call
}

func (e *Egress) target(sp federation.ServicePort, c federation.ClusterName) *resilience.Target {
	return e.targets.Target(resilience.Key{Port: sp, Cluster: c})
}

// routeTarget is the route's pod if it has one, else the cluster.
func (e *Egress) routeTarget(r *table.Route, c federation.ClusterName) *resilience.Target {
	if r.Pod == "" {
		return e.target(r.Port, c)
	}
	return e.targets.PodTarget(table.PodPort{Port: r.Port, Pod: federation.PodID{Cluster: c, Name: r.Pod}})
}

// lives says whether beats go through to a candidate.
func (e *Egress) lives(cand balance.Candidate) bool {
	p := e.deps.Paths.Path(keyOf(cand))
	return p != nil && p.View().State == table.PathUp
}

func (e *Egress) input(s *search) balance.Input {
	in := e.evidence
	in.Self, in.Route, in.Peers, in.Client, in.Call = s.table.Self, s.route, s.table.Peers, s.client.Addr(), s.kind
	return in
}

// newEvidence is what a choice asks us. It is made once, so that a client's costs no allocation.
func (e *Egress) newEvidence() balance.Input {
	return balance.Input{
		Random: rand.Uint64N, Relayed: e.relayed,
		Takes: func(port federation.ServicePort, c federation.ClusterName, turn degraded.Turn, k degraded.Kind) bool {
			return e.target(port, c).Takes(turn, k, rand.Float64()) //nolint:gosec // spreads load
		},
		Path: func(c federation.ClusterName, g federation.GatewayAddress) balance.Path {
			p := e.deps.Paths.Path(tunnel.KeyOf(c, g))
			if p == nil {
				return balance.Path{State: table.PathUnknown}
			}
			return pathState(p.View())
		},
	}
}

func (e *Egress) try(ctx context.Context, s *search, cand balance.Candidate, times time.Duration) (upstream, error) {
	datagrams := s.route.Port.Protocol == federation.UDP
	if cand.Local && datagrams {
		return e.dialUDP(s)
	}
	if cand.Local && s.request.Version != 0 {
		return e.pickPod(ctx, s)
	}
	if cand.Local {
		c, err := e.dialEndpoint(ctx, s.table.Served[s.route.Port], s)
		if errors.Is(err, errNoRoom) {
			e.deps.Paths.Shrink()
		}
		return upstream{endpoint: c}, err
	}
	path := e.deps.Paths.Path(keyOf(cand))
	if path == nil {
		return upstream{}, tunnel.ErrPathDown
	}
	patience := times * e.patience(path)
	if e.deps.Opening != nil {
		if err := e.deps.Opening(ctx, cand.Cluster, cand.Gateway.Instance, s.route.Port.Service, patience); err != nil {
			return upstream{}, err
		}
	}
	if s.route.Affinity && !datagrams { // the peer waits that long for the client's own pod
		patience += endpoint.AffinityTimeout
	}
	for {
		stream, _, err := path.OpenEarly(ctx, tunnel.Open{Port: s.route.Port, Budget: patience, EarlyData: s.first != nil || s.ahead, Client: s.client, Pod: s.route.Pod, HTTP: s.request, Caller: s.caller,
			SilenceTimeout: e.silenceTimeout(s), Movable: s.movable(), Upload: s.upload, Download: s.download}, s.first.sofar)
		if err != nil {
			return upstream{}, err
		}
		up := upstream{stream: stream, path: path, patience: patience, sticky: s.route.Affinity, way: s}
		if s.ahead {
			return up, nil
		}
		sent, err := e.answer(ctx, up, s.first)
		if err == nil && !stream.Stay() {
			err = tunnel.ErrSuspect
		}
		if err == nil {
			return upstream{stream: stream, earlySent: sent}, nil
		}
		stream.Abort() // no effect after a NACK
		if !tunnel.WrongTunnel(err) || ctx.Err() != nil {
			return upstream{}, err
		}
	}
}

// gatewayLate says whether an attempt ended because the peer gateway was too slow. One that has read
// OPEN was not: its service is.
func gatewayLate(err error) bool { return errors.Is(err, errSilence) && !errors.Is(err, errUnanswered) }

// answer is await, and remembers for later clients how long it took. A wait for one client's own
// pod says nothing of the gateway.
func (e *Egress) answer(ctx context.Context, up upstream, first *early) (int, error) {
	began := time.Now()
	sent, err := e.await(ctx, up, first)
	if late := gatewayLate(err); !up.sticky && (err == nil || late && up.path.State() == table.PathUp && !up.path.Suspect()) {
		up.path.Answered(time.Since(began), late)
	}
	return sent, err
}

// patience is how long an attempt waits for its answer, by the measured round trip, and by
// what others had to wait lately.
func (e *Egress) patience(path *tunnel.Path) time.Duration {
	rtt := path.RTT()
	if rtt == 0 {
		return max(e.cfg.FirstContact, 2*path.Overdue(0)) // a peer that only dials out may be far away
	}
	return max(2*rtt+e.cfg.AttemptSlack, e.cfg.AttemptMin, min(2*path.AnswerTime(), e.cfg.AttemptMax))
}
