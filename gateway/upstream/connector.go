package upstream

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Config times the attempts. egress.Config describes the fields.
type Config struct {
	ConnectBudget                        time.Duration
	AttemptMin, AttemptSlack, AttemptMax time.Duration
	FirstContact                         time.Duration
	EndpointTimeout                      time.Duration
	SilenceTimeout                       time.Duration
}

// Deps are what a Connector works with. egress.Deps describes those that it has too.
type Deps struct {
	Table      func() *table.Table
	Rules      *rules.Rules
	Paths      *tunnel.Set
	Opening    func(ctx context.Context, c federation.ClusterName, gateway string, service federation.ServiceName, timeout time.Duration) error
	Recorder   *telemetry.Recorder
	Room       *admission.Room
	Pods       *picker.Watch
	PlanRelays func()
	// HoldStream keeps a stream under the rules until its release.
	HoldStream func(rules.Call, *tunnel.Stream) (release func())
	// Caller identifies the pod that has an address. It does not wait.
	Caller func(netip.Addr) (access.Caller, bool)
	// Targets holds the circuit breakers and retry budgets.
	Targets *resilience.Book
}

// Connector is what all searches share.
type Connector struct {
	cfg  Config
	deps Deps
	// evidence is the part of a balancer's input that is the same for all clients. It is made once, so that
	// a choice allocates nothing.
	evidence balance.Input
	httpPods httpproxy.Pods
	timers   sync.Pool // of stopped *time.Timer
}

// New starts nothing. The caller calls Close.
func New(cfg Config, deps Deps) *Connector {
	deps.Pods = cmp.Or(deps.Pods, new(picker.Watch))
	c := &Connector{cfg: cfg, deps: deps}
	c.httpPods.Room, c.httpPods.Watch = deps.Room, deps.Pods
	c.evidence = balance.Input{
		Random: rand.Uint64N, Relayed: c.relayed, Path: c.directPath,
		Takes: func(port federation.ServicePort, cluster federation.ClusterName, turn degraded.Turn, k degraded.Kind) bool {
			return c.Target(port, cluster).Takes(turn, k, rand.Float64())
		},
		Fails: func(port federation.ServicePort, cluster federation.ClusterName) bool {
			return c.Target(port, cluster).Fails()
		},
	}
	return c
}

// Close ends the pooled connections to this cluster's pods.
func (c *Connector) Close() { c.httpPods.Close() }

// Target is the circuit breaker and retry budget of a port in a cluster.
func (c *Connector) Target(port federation.ServicePort, cluster federation.ClusterName) *resilience.Target {
	return c.deps.Targets.Target(resilience.Key{Port: port, Cluster: cluster})
}

// Available says whether a peer gateway takes new streams. One that cannot be dialled may have opened a tunnel to us.
func (c *Connector) Available(cluster federation.ClusterName, g federation.GatewayAddress) bool {
	path := c.deps.Paths.Path(tunnel.KeyOf(cluster, g))
	if path == nil {
		return false
	}
	p := pathState(path.View())
	return (p.State == table.PathUp || path.Lends()) && !p.Draining && !p.Full
}

// AnyAvailable says whether any gateway of a cluster takes new streams.
func (c *Connector) AnyAvailable(cluster federation.ClusterName) bool {
	return slices.ContainsFunc(c.deps.Table().Peers[cluster].Gateways, func(g federation.GatewayAddress) bool { return c.Available(cluster, g) })
}

// Direct says whether a new connection would reach a cluster on a direct path that carries well.
func (c *Connector) Direct(cluster federation.ClusterName) bool {
	t := c.deps.Table()
	return cluster == t.Self || slices.ContainsFunc(t.Peers[cluster].Gateways, func(g federation.GatewayAddress) bool {
		return c.Available(cluster, g) && !c.directPath(cluster, g).Degraded
	})
}

func (c *Connector) directPath(cluster federation.ClusterName, g federation.GatewayAddress) balance.Path {
	p := c.deps.Paths.Path(tunnel.KeyOf(cluster, g))
	if p == nil {
		return balance.Path{State: table.PathUnknown}
	}
	return pathState(p.View())
}

// Path is the network path to a candidate; nil for this cluster, and for a gateway that is no longer known.
func (c *Connector) Path(cand balance.Candidate) *tunnel.Path {
	if cand.Local {
		return nil
	}
	return c.deps.Paths.Path(KeyOf(cand))
}

// Ping returns unless a lock that all calls pass is stuck.
func (c *Connector) Ping() { c.httpPods.Ping() }

// CountAttempt counts the end of an attempt, unless that only has to be made in another form.
func (c *Connector) CountAttempt(cand balance.Candidate, err error) {
	if !NeedsDedicated(err) {
		c.deps.Recorder.Attempt(cand.Cluster, outcome(err))
	}
}

// outcome names an attempt's end for metrics and traces.
func outcome(err error) string {
	if err == nil {
		return "accepted"
	}
	switch nack, refused := errors.AsType[*tunnel.NackError](err); {
	case refused:
		return nack.Reason.String()
	case Denied(err):
		return tunnel.Denied.String()
	case errors.Is(err, ErrNoAnswer):
		return "silent"
	case errors.Is(err, tunnel.ErrSuspect):
		return "path_suspect"
	case errors.Is(err, tunnel.ErrPathDown):
		return "path_down"
	case errors.Is(err, resilience.ErrFull), errors.Is(err, resilience.ErrBacklog):
		return "breaker"
	case errors.Is(err, resilience.ErrBudget):
		return "retry_budget"
	default:
		return "failed"
	}
}

// Refused ends an attempt that a candidate did not accept. One that only has to be made in another form was no call.
// A gateway without capacity is remembered; its cluster is blamed only if it has no other.
func (c *Connector) Refused(ctx context.Context, a *resilience.Attempt, cand balance.Candidate, err error) {
	if NeedsDedicated(err) || tunnel.AskAgain(err) {
		a.Tell(degraded.Void)
	}
	if NackReason(err) != tunnel.Full {
		a.Refused(blame(ctx, cand, err))
		return
	}
	if p := c.Path(cand); p != nil {
		p.Full()
	}
	switch {
	case c.AnyAvailable(cand.Cluster):
		a.Refused(resilience.Nobodys)
	case errors.Is(err, resilience.ErrBacklog):
		a.Refused(resilience.Backlogged)
	default:
		a.Refused(resilience.TooMuch)
	}
}

// blame says whose fault it is that a candidate did not accept. The tunnels judge gateways and links; here only
// what the service did counts.
func blame(ctx context.Context, cand balance.Candidate, err error) resilience.Verdict {
	switch reason := NackReason(err); {
	case ClientGone(err), ctx.Err() != nil, errors.Is(err, ErrNoCapacity), admission.Scarce(err): // the last two are ours
		return resilience.Nobodys
	case cand.Local, errors.Is(err, errServiceSilent), reason == tunnel.NoEndpoint, reason == tunnel.Refused:
		return resilience.Services
	case reason == tunnel.Overloaded:
		return resilience.TooMuch
	}
	return resilience.Nobodys
}

// answerTimeout is how long an attempt waits for its answer, by the measured round trip and by recent answers.
func (c *Connector) answerTimeout(path *tunnel.Path) time.Duration {
	rtt := path.RTT()
	if rtt == 0 {
		return max(c.cfg.FirstContact, 2*path.Overdue(0)) // a peer that only dials out may be far away
	}
	return max(2*rtt+c.cfg.AttemptSlack, c.cfg.AttemptMin, min(2*path.AnswerTime(), c.cfg.AttemptMax))
}

func (c *Connector) startTimer(d time.Duration) *time.Timer {
	timer, reused := c.timers.Get().(*time.Timer)
	if !reused {
		return time.NewTimer(d)
	}
	timer.Reset(d)
	return timer
}

func (c *Connector) stopTimer(timer *time.Timer) {
	timer.Stop()
	c.timers.Put(timer)
}

// lateGateway names the gateway on a path whose lack of CPU explains half of a wait, if there is one.
func (c *Connector) lateGateway(path *tunnel.Path, waited time.Duration) table.Source {
	switch own, both := c.deps.Room.Lag(), c.lag(path); {
	case both == 0 || 2*both < waited:
		return table.SourceUnknown
	case 2*own >= both:
		return table.SourceGateway
	}
	return table.SourcePeer
}

// Reaches says whether nothing speaks against the way to a candidate, so that a wait there tells nothing of a link or a gateway.
func (c *Connector) Reaches(cand balance.Candidate, waited time.Duration) bool {
	return c.sound(c.Path(cand), waited) && (cand.Local || c.Path(cand) != nil)
}

func (c *Connector) sound(p *tunnel.Path, waited time.Duration) bool {
	return c.lateGateway(p, waited) == table.SourceUnknown && (p == nil || !p.Suspect() && p.State() == table.PathUp)
}

func (c *Connector) down(cand balance.Candidate) bool {
	path := c.Path(cand)
	return path != nil && path.State() == table.PathDown
}

func (c *Connector) suspect(cand balance.Candidate) bool {
	path := c.Path(cand)
	return path != nil && path.Suspect()
}

func pathState(v tunnel.View) balance.Path {
	if v.NoDial && v.Idle+v.Shared == 0 {
		v.State = table.PathDown // it lives, but has nothing for a new client
	}
	return balance.Path{State: v.State, Draining: v.Draining, Suspect: v.Suspect, Full: v.Full, InFlight: v.Load(),
		Degraded: v.Degraded.Symptom != "", Quality: balance.Quality(v.Quality), Better: balance.Quality(v.Better), LastLate: balance.LastLate(v.LastLate)}
}

// relayed are the paths to a cluster through the relays that a port's residencies allow.
func (c *Connector) relayed(port federation.ServicePort, cluster federation.ClusterName) (out []balance.RelayedPath) {
	for _, v := range c.deps.Paths.Relayed(cluster) {
		if c.deps.Rules.Forbids(&rules.Call{Port: port, Cluster: cluster, Via: v.Via}) == nil {
			p := balance.RelayedPath{Gateway: federation.GatewayAddress{Instance: v.Instance, Address: v.Address}, Via: v.Via, Path: pathState(v)}
			p.Quality.RTT = v.RTT
			out = append(out, p)
		}
	}
	return out
}

// Lag is how much the gateways on the way to a candidate may add to a call for want of CPU.
func (c *Connector) Lag(cand balance.Candidate) time.Duration { return c.lag(c.Path(cand)) }

// lag is Lag for a path; nil leads to this cluster.
func (c *Connector) lag(path *tunnel.Path) time.Duration {
	if path == nil {
		return c.deps.Room.Lag()
	}
	return c.deps.Room.Lag() + path.PeerLag()
}

// answerFloor is the least time for an answer, and again for the probes. Together they are an attempt's
// least timeout, so a short link becomes suspect no sooner than that.
func (c *Connector) answerFloor() time.Duration { return c.cfg.AttemptMin / 2 }

// MayHaveReached says whether a failed attempt may have got as far as the cluster's service.
func MayHaveReached(err error) bool {
	if nack, refused := errors.AsType[*tunnel.NackError](err); refused {
		return nack.Reason != tunnel.Draining && nack.Reason != tunnel.Full && nack.Reason != tunnel.Dedicated && nack.Reason != tunnel.Denied
	}
	return errors.Is(err, ErrNoAnswer) || errors.Is(err, endpoint.ErrNone)
}

// KeyOf names the path to a candidate.
func KeyOf(cand balance.Candidate) tunnel.Key {
	k := tunnel.KeyOf(cand.Cluster, cand.Gateway)
	k.Via = cand.Via
	return k
}
