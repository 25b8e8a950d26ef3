// Package sweep ends what a gateway would refuse if it came now: open calls, and the tunnels of peers that it no longer trusts.
//
// It owns when that is done, and the replacement of tunnels whose certificates or keys are old. It leaves the verdict on
// a call to gateway/rules.
//
// Run is called once. Any goroutine may call the other methods.
//
// Invariants:
//  1. What a table, a lease or a trust bundle takes away ends at once; what only time takes away, within reviewEvery.
//  2. A tunnel that is merely old ends after its last stream.
package sweep

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// reviewEvery bounds how long a call or a tunnel outlives what allows it. callersEvery does so while clients are identified.
const reviewEvery, callersEvery = 5 * time.Second, time.Second

// Deps are what a Sweeper works with.
type Deps struct {
	Federation string
	Identity   *identity.Source
	Calls      *inflight.Registry
	Paths      *tunnel.Set
	Ingress    *ingress.Ingress
	Recorder   *telemetry.Recorder
	Log        *slog.Logger
}

// Sweeper is a gateway's one sweep.
type Sweeper struct {
	deps     Deps
	rotation rotation
	swept    chan struct{} // from Calls to Run; buffer 1, full = already told
}

// New starts nothing.
func New(deps Deps) *Sweeper { return &Sweeper{deps: deps, swept: make(chan struct{}, 1)} }

// Run sweeps when trust changes, and at an interval for what only time changes, until ctx ends.
func (s *Sweeper) Run(ctx context.Context) {
	var calls sync.WaitGroup // verifying hundreds of certificates delays no call's end
	defer calls.Wait()
	calls.Go(func() { s.repeatCalls(ctx) })
	for ctx.Err() == nil {
		changed := s.deps.Identity.Changed()
		wait := s.Tunnels()
		if s.deps.Identity.AnyRetiring() {
			wait = min(wait, moveEvery)
		}
		due := time.After(wait)
		s.deps.Paths.Renew(s.worn)
		s.moveOffRetiringKeys()
		s.releaseCarriers()
		s.deps.Recorder.Requests().Prune(s.deps.Calls.Rules.Table())
		select {
		case <-ctx.Done():
		case <-changed:
		case <-due:
		}
	}
}

// repeatCalls sweeps the calls whenever nothing else has for an interval.
func (s *Sweeper) repeatCalls(ctx context.Context) {
	for ctx.Err() == nil {
		wait := reviewEvery
		if s.deps.Calls.Rules.Table().NeedsCallers() {
			wait = callersEvery
		}
		select {
		case <-ctx.Done():
		case <-s.swept:
		case <-time.After(wait):
			s.Calls()
		}
	}
}

// Calls ends the open calls that the rules refuse now.
func (s *Sweeper) Calls() {
	if n := s.deps.Calls.Sweep(); n > 0 {
		s.deps.Log.Info("connections to services that are no longer exported are ended", "connections", n)
	}
	select {
	case s.swept <- struct{}{}:
	default:
	}
}

// each is tunnel.Review for the tunnels of either direction.
func (s *Sweeper) each(judge func(*tunnel.Tunnel) error) (closed int) {
	return s.deps.Paths.Review(judge) + s.deps.Ingress.Review(judge)
}

// Connections visits what lies under the tunnels of either direction, with the peer that
// its certificate and its HELLO name.
func (s *Sweeper) Connections(visit func(federation.ClusterName, string, net.Conn) error) {
	judge := func(t *tunnel.Tunnel) error {
		conn, ok := t.Conn().(*tls.Conn)
		if !ok || t.Via() != "" { // a relayed one meets the faults of the two links that it takes
			return nil
		}
		id, err := identity.PeerID(conn.ConnectionState())
		if err != nil {
			return nil //nolint:nilerr // not ours to judge
		}
		hello, _ := t.Peer()
		return visit(id.Cluster, hello.Instance, conn.NetConn())
	}
	s.each(judge)
}
