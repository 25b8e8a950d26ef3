package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/affinity"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Search is one client's attempts at the candidates of a route. Its caller sets the exported fields.
type Search struct {
	Connector *Connector
	Table     *table.Table
	Route     table.Route
	// Parent is the port that the client has called, if a rule of that has picked Route. Its residency holds too.
	Parent federation.ServicePort
	// Record gets the number of attempts, and where the latest went.
	Record *telemetry.Access
	// Client is the address that a pod is told of, if it asks for the PROXY protocol.
	Client netip.AddrPort
	// Caller is the client's identity; zero unless an access rule needs it and it is known.
	Caller access.Caller
	Kind   degraded.Kind
	// Session is the user's; zero is none. See SetSession.
	Session affinity.Session
	// Read is set for a declared read, which may turn out to be repeatable only after it has been sent.
	Read *httpproxy.Request
	// Counter counts the failed tries, as those of Protocol; nil counts none. FailedBy is set to who has made the latest fail,
	// and Failure to how.
	Counter  *telemetry.Service
	Protocol callstats.Protocol
	FailedBy table.Source
	Failure  table.Failure
	// Trace records the attempts; nil unless the client is sampled.
	Trace *tracing.Call
	// Early is the client's first bytes; nil without early data.
	Early *Early

	// Ahead is set where data may follow OPEN before its answer. Attempt then returns a pending Conn.
	Ahead bool
	// GatewayOnly makes the connection end at the gateway of the cluster that takes it. If that is this one, the Conn leads nowhere.
	GatewayOnly bool
	// Request is set where one HTTP request needs a pod, and no connection.
	Request tunnel.HTTPRequest
	// Upload and Download are the expected sizes of that request and its response, in bytes.
	Upload, Download int64
	// Sender is nil for a client that does not wait for a silent link.
	Sender Sender
	// Queued is how long the client has waited for this gateway's CPU before the search.
	Queued time.Duration
	// FailedAt is the cluster whose retry budget has yet to pay for the next attempt; empty is none.
	FailedAt federation.ClusterName
	// DisplacedFrom is set by Connect to the first cluster that has lost the client for how it serves.
	DisplacedFrom federation.ClusterName

	takes   func(federation.ServicePort, federation.ClusterName, degraded.Turn, degraded.Kind) bool // nil is the Connector's
	link    bool                                                                                    // it is for an HTTP client's own connection to a pod
	denials denials
	// linkAwaited is until when the client waits for a silent link; zero is that it has not had to.
	linkAwaited time.Time
	// held is how long the latest attempt has waited here for a busy peer.
	held time.Duration
	// backlogged is the latest cluster whose gateways were short of CPU.
	backlogged federation.ClusterName
	// reached are the clusters whose service may have seen the client. Another attempt there needs retry budget.
	reached map[federation.ClusterName]bool
}

var kindSeed = maphash.MakeSeed()

// ProbeKind tells probes from clients' calls.
var ProbeKind = KindOf(netip.Addr{})

// KindOf tells a client's calls from others'.
func KindOf(client netip.Addr) degraded.Kind {
	return degraded.Kind{Client: uint32(maphash.Comparable(kindSeed, client)) | 1} //nolint:gosec // a hash
}

// WithPath adds a request's path to its client's kind.
func WithPath(k degraded.Kind, path string) degraded.Kind {
	k.Path = uint32(maphash.String(kindSeed, path)) | 1 //nolint:gosec // a hash
	return k
}

// Shed says whether one more client is among those for which no target has headroom.
func Shed(r *table.Route) bool { return r.Shed > 0 && rand.N(1000) < int(r.Shed) }

// ForLink returns a search for the client's own connection to a pod. It may outlive the request that s is for.
func (s *Search) ForLink() *Search {
	return &Search{Connector: s.Connector, Table: s.Table, Route: s.Route, Parent: s.Parent, Record: &telemetry.Access{}, Client: s.Client, Caller: s.Caller,
		Ahead: s.Ahead, FailedAt: s.FailedAt, link: true, reached: maps.Clone(s.reached)}
}

// maxTimes bounds the factor of an attempt's timeout, which at that size is beyond the budget of a search.
const maxTimes = 256

// Connect tries the candidates in order until one accepts. If one with a live path was merely late, all are
// tried again with twice the timeout: a reset would be the worse answer to a client that can still wait.
func (s *Search) Connect(ctx context.Context) (_ Conn, err error) {
	defer func() { s.Trace.Connected(err) }()
	if Shed(&s.Route) {
		return Conn{}, ErrShed
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.Connector.cfg.ConnectBudget, ErrConnectBudget)
	defer cancel()
	s.takes = s.takesConnection
	for times := time.Duration(1); ; times = min(2*times, maxTimes) {
		up, late, err := s.round(ctx, times)
		if err == nil || !late || ctx.Err() != nil {
			return up, err
		}
	}
}

// takesConnection asks a target, and notes if it diverts the client.
func (s *Search) takesConnection(port federation.ServicePort, c federation.ClusterName, turn degraded.Turn, k degraded.Kind) bool {
	takes := s.ask(port, c, turn, k)
	if !takes && turn != degraded.Fallback && s.DisplacedFrom == "" && s.target(c).Diverts() {
		s.DisplacedFrom = c
	}
	return takes
}

// ask says whether a target takes the client.
func (s *Search) ask(port federation.ServicePort, c federation.ClusterName, turn degraded.Turn, k degraded.Kind) bool {
	if s.Session.Key == 0 {
		return s.Connector.evidence.Takes(port, c, turn, k)
	}
	return s.Connector.Target(port, c).TakesSession(turn, k, rand.Float64(), rendezvous.OfSession(s.Session.Key).Fraction("return/"+string(c)))
}

// SetSession makes the search prefer the targets of a user's session, which takes the place of ClientIP affinity. It follows
// the setting of Route and Kind.
func (s *Search) SetSession(session affinity.Session) {
	if s.Session = session; session.Key == 0 {
		return
	}
	s.takes, s.Route.Affinity = s.ask, session.ByAddress
	if !session.New { // if one user's calls fail, a comparison of clusters diverts those and not all of its ingress
		s.Kind.Client = uint32(session.Key>>32) | 1 //nolint:gosec // 32 bits
	}
}

// round tries each candidate once, with times the usual timeout. late says that another round may help.
func (s *Search) round(ctx context.Context, times time.Duration) (up Conn, late bool, err error) {
	last := ErrEmptyRoute
	for ctx, cand := range s.Candidates(ctx) {
		if ctx.Err() != nil {
			return Conn{}, late, fmt.Errorf("%w: %w; the last attempt: %w", ErrNoTarget, context.Cause(ctx), last)
		}
		s.TraceAttempt(cand)
		if err = s.Authorize(cand); err == nil {
			up, err = s.Attempt(ctx, cand, times)
		}
		if s.TraceAcceptance(err); err == nil {
			return up, late, nil
		}
		s.BlameRefusal(cand, err)
		denied, mayAccept := s.Failed(cand, err)
		if denied {
			continue
		}
		last = fmt.Errorf("%s %s: %w", cand.Cluster, cand.Gateway.Instance, err)
		if ClientGone(err) {
			return Conn{}, false, fmt.Errorf("%w: %w", ErrNoTarget, last)
		}
		if s.DisplacedFrom == "" && !s.Route.Affinity && blame(ctx, cand, err) == resilience.Services {
			s.DisplacedFrom = cand.Cluster
		}
		late = late || mayAccept
	}
	return Conn{}, late, s.Exhausted(last)
}

// Attempt tries a candidate that has passed Authorize, if circuit breaker and retry budget allow that.
// times multiplies the timeout for its answer.
func (s *Search) Attempt(ctx context.Context, cand balance.Candidate, times time.Duration) (Conn, error) {
	c := s.Connector
	a, err := s.begin(ctx, cand)
	if err != nil {
		c.CountAttempt(cand, err)
		return Conn{}, err
	}
	if a.Sampled() {
		a.Excuse(s.Queued + s.held + c.Lag(cand))
	}
	s.FailedAt = "" // if this candidate does not accept, the next one is still the same try
	s.Record.Attempts++
	s.Record.Cluster, s.Record.Gateway = cand.Cluster, cand.Gateway.Instance
	var up Conn
	if cand.Local {
		up, err = s.openLocal(ctx)
	} else {
		up, err = s.openPeer(ctx, a, cand, times)
	}
	if up.Attempt, up.Via, up.held = a, cand.Via, s.held; s.link { // its requests are judged, each by itself
		a.Tell(degraded.Void)
	}
	if err == nil && up.Pending() {
		return up, nil
	}
	if c.CountAttempt(cand, err); err != nil {
		c.Refused(ctx, a, cand, err)
		if MayHaveReached(err) {
			s.Reached(cand.Cluster)
		}
		return Conn{}, err
	}
	a.Accepted()
	return up, nil
}

// Reached notes that a cluster's service may have seen the client.
func (s *Search) Reached(c federation.ClusterName) {
	if s.reached == nil {
		s.reached = map[federation.ClusterName]bool{}
	}
	s.reached[c] = true
}

// Failed notes why a candidate has not taken the client. denied says that access rules refuse the client there.
// late says that the candidate, its successor at the same address, or a relay to it may accept in another round.
func (s *Search) Failed(cand balance.Candidate, err error) (denied, late bool) {
	if errors.Is(err, ErrNoAnswer) || errors.Is(err, tunnel.ErrSuspect) || tunnel.Leaving(err) || tunnel.SilentDial(err) {
		p := s.Connector.Path(cand)
		late = p != nil && p.View().State == table.PathUp
	}
	if errors.Is(err, resilience.ErrBacklog) {
		s.backlogged = cand.Cluster
	}
	return s.denials.note(cand.Cluster, err), s.awaitsLink(cand, err) || late
}

// Exhausted is the error of a round without success. last is its last failure that was no denial, or nil.
func (s *Search) Exhausted(last error) error {
	return fmt.Errorf("%w: %w", ErrNoTarget, s.denials.cause(cmp.Or(last, ErrEmptyRoute)))
}

// CallAt describes the next attempt, which goes to a cluster.
func (s *Search) CallAt(c federation.ClusterName) resilience.Call {
	call := resilience.Call{Kind: s.Kind}
	if s.FailedAt != "" || s.reached[c] {
		call.RetryOf = s.target(cmp.Or(s.FailedAt, c))
	}
	return call
}

// HasWrites says whether a cluster gets writes to the route's port.
func (s *Search) HasWrites(c federation.ClusterName) bool { return s.target(c).HasWrites() }

// target is the route's pod if it has one, else the cluster.
func (s *Search) target(c federation.ClusterName) *resilience.Target {
	r := &s.Route
	if r.Pod == "" {
		return s.Connector.Target(r.Port, c)
	}
	return s.Connector.deps.Targets.PodTarget(table.PodPort{Port: r.Port, Pod: federation.PodID{Cluster: c, Name: r.Pod}})
}

// Why an attempt goes to its cluster. docs/reference/traces.md lists them for users.
const (
	reasonFirstTier  = "first_tier"
	reasonShare      = "share"
	reasonDemotion   = "demotion"
	reasonAffinity   = "affinity"
	reasonPod        = "pod"
	reasonFallback   = "fallback"
	reasonFailover   = "failover"
	reasonRetry      = "retry"
	reasonLastResort = "last_resort"
)

// maxDemoted bounds the demoted clusters that a span names.
const maxDemoted = 16

// reason says why a candidate is tried. previous is the cluster of the attempt before, or "".
func reason(route *table.Route, cand balance.Candidate, previous federation.ClusterName) string {
	switch {
	case previous == cand.Cluster:
		return reasonRetry
	case previous != "":
		return reasonFailover
	case route.Pod != "":
		return reasonPod
	case cand.LastResort:
		return reasonLastResort
	}
	tier, target := place(route, cand.Cluster)
	hasShares := balance.Pick(route, 0) != nil
	switch {
	case hasShares && target.Share == 0:
		return reasonFallback
	case tier > 0 && allDemoted(route.Tiers[:tier]):
		return reasonDemotion
	case !hasShares && tier > 0:
		return reasonFallback
	case route.Affinity:
		return reasonAffinity
	case tier > 0:
		return reasonShare
	}
	return reasonFirstTier
}

func allDemoted(tiers []table.Tier) bool {
	return !slices.ContainsFunc(tiers, func(tier table.Tier) bool {
		return slices.ContainsFunc(tier.Targets, func(t table.Target) bool { return !t.LastResort })
	})
}

// place finds a cluster among a route's targets.
func place(route *table.Route, c federation.ClusterName) (tier int, target table.Target) {
	for i, t := range route.Tiers {
		if j := slices.IndexFunc(t.Targets, func(t table.Target) bool { return t.Cluster == c }); j >= 0 {
			return i, t.Targets[j]
		}
	}
	return 0, table.Target{}
}

func describe(route *table.Route) tracing.Route {
	out := tracing.Route{Rule: route.Rule}
	for _, tier := range route.Tiers {
		for _, t := range tier.Targets {
			if t.LastResort && len(out.Demoted) < maxDemoted {
				out.Demoted = append(out.Demoted, string(t.Cluster))
			}
		}
	}
	return out
}

// TraceAttempt notes that a candidate is being tried.
func (s *Search) TraceAttempt(cand balance.Candidate) {
	if s.Trace == nil {
		return
	}
	previous := s.Trace.Previous()
	if previous == "" {
		s.Trace.SetRoute(describe(&s.Route))
	}
	region := s.Table.Peers[cand.Cluster].Region
	if cand.Local {
		region = s.Table.Place.Region
	}
	s.Trace.Attempt(tracing.Target{Cluster: cand.Cluster, Region: region, Gateway: cand.Gateway.Instance, Reason: reason(&s.Route, cand, previous)})
}

// TraceAcceptance ends an attempt: a connection's, or that of a request which the candidate has not accepted.
func (s *Search) TraceAcceptance(err error) {
	switch {
	case s.Trace == nil:
	case err == nil:
		s.Trace.Answered(0, "")
	default:
		s.Trace.Failed(outcome(err), err, "")
	}
}

// Dial opens a connection to a pod of one cluster, if residency, fence and access rules allow that. It is no call: it counts
// neither for nor against the cluster, and the Conn has no Attempt.
func (s *Search) Dial(ctx context.Context, cluster federation.ClusterName) (Conn, error) {
	in := s.input()
	in.Takes, in.Fails = nil, nil // asking would use up a trial
	err := ErrEmptyRoute
	for _, cand := range balance.Order(in) {
		if cand.Cluster != cluster {
			continue
		}

		if err := s.Authorize(cand); err != nil {
			return Conn{}, err
		}
		if cand.Local {
			return s.openLocal(ctx)
		}
		var up Conn
		if up, err = s.openPeer(ctx, nil, cand, dialTimeouts); err == nil || Denied(err) || ctx.Err() != nil {
			return up, err
		}
	}
	return Conn{}, err
}

// dialTimeouts multiplies the usual timeout of an attempt. A client would go on to another cluster, and Dial has none.
const dialTimeouts = 8

// Identify sets Caller, if some access rule needs it. Other services are not told who calls.
func (s *Search) Identify() {
	if s.Table.CallerNeeded(&s.Route) {
		s.Caller, _ = s.Connector.deps.Caller(s.Client.Addr())
	}
}

// Call is the client's call to a candidate, as the rules see it.
func (s *Search) Call(cand balance.Candidate) rules.Call {
	c := rules.Call{Port: s.Route.Port, Parent: s.Parent, Cluster: cand.Cluster, Via: cand.Via, Caller: s.Caller}
	if cand.Local {
		c.Way = rules.Local
	}
	return c
}

// Authorize returns why the rules keep the client from a candidate, and records that.
func (s *Search) Authorize(cand balance.Candidate) error {
	deps := &s.Connector.deps
	t := deps.Table()
	if t != s.Table {
		if _, served := t.Served[s.Route.Port]; !served {
			t = s.Table // the search may still use its endpoints
		}
	}
	err := deps.Rules.Authorize(t, new(s.Call(cand)))
	if Denied(err) {
		s.Record.Cluster, s.Record.Gateway = cand.Cluster, ""
	}
	return err
}

// CountForbidden counts and logs the clusters that a residency has kept from a search that has ended with err.
// They are no targets, so no attempt has counted them.
func (s *Search) CountForbidden(err error) {
	if !errors.Is(err, ErrNoTarget) {
		return
	}
	deps := &s.Connector.deps
	for _, c := range s.Route.Forbidden {
		why := deps.Rules.Forbids(&rules.Call{Port: s.Route.Port, Cluster: c})
		if why == nil {
			continue // the rules have just changed
		}
		deps.Recorder.Forbidden(telemetry.Egress, why)
		if why.Cluster != c {
			return // this cluster may not call any
		}
	}
}
