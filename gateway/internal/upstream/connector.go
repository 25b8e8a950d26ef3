package upstream

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/internal/podwatch"
	"github.com/causeway-mesh/causeway/gateway/internal/rules"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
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
	Pods       *podwatch.Watch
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
	deps.Pods = cmp.Or(deps.Pods, new(podwatch.Watch))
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
