package inflight

import (
	"errors"
	"net/netip"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
)

// reasonCallerChanged ends a call whose address turns out to be another caller's.
const reasonCallerChanged access.Reason = "CallerChanged"

// Grant is an open call: a connection, a UDP flow or a request, of a local client or of a peer.
type Grant struct {
	// Call's Caller and Unread are guarded by the shard's lock while the grant is held.
	rules.Call
	// Pod is the named pod that a local client has called, and Client its address. Without one it is not identified again.
	Pod    federation.PodID
	Client netip.Addr
	// Stream is nil where the call is on no tunnel.
	Stream *tunnel.Stream
	Holder Revocable

	member member[Grant]
	known  access.Caller // the last caller that was not unknown
}

// Revocable is what a Grant ends.
type Revocable interface {
	// Revoke must not block. cause is an error of rules.Authorize.
	Revoke(cause error)
}

// RevokeFunc is a Revocable.
type RevokeFunc func(cause error)

// Revoke implements Revocable.
func (f RevokeFunc) Revoke(cause error) { f(cause) }

// Release takes a grant out of its registry, if it is in one.
func (g *Grant) Release() { g.member.remove() }

// CurrentCaller is the client's identity as of the latest sweep. The grant must have been held.
func (g *Grant) CurrentCaller() access.Caller {
	c, _ := g.current()
	return c.Caller
}

// current returns the call as it is now, and whether it is still held.
func (g *Grant) current() (c rules.Call, held bool) {
	g.member.shard.mu.Lock()
	c = g.Call
	held = g.member.held()
	g.member.shard.mu.Unlock()
	if c.Way == rules.Inbound && g.Stream != nil {
		c.Caller = g.Stream.Caller()
	}
	return c, held
}

// Registry holds all open calls of a gateway.
type Registry struct {
	Rules *rules.Rules
	// Caller identifies the local pod that has an address, without waiting.
	Caller   func(netip.Addr) (access.Caller, bool)
	Recorder *telemetry.Recorder

	open     set[Grant]
	sweeping sync.Mutex // no sweep returns while another one is still ending a call
}

// Hold registers an admitted call until its Release, unless the rules have changed since and refuse it.
func (r *Registry) Hold(g *Grant) error {
	g.Open, g.known = true, g.Caller
	r.open.add(g, &g.member) // first, so that the sweep after any later change finds it
	return r.Check(g)
}

// HoldStream is Hold for a stream of ours that no client's grant covers. The stream is reset when the rules refuse it.
func (r *Registry) HoldStream(c rules.Call, s *tunnel.Stream) (release func()) {
	g := &Grant{Call: c, Holder: RevokeFunc(s.Reset)}
	if err := r.Hold(g); err != nil {
		s.Reset(err)
	}
	return g.Release
}

// Check judges one call that has been held. After an error it is released, and the caller ends it.
func (r *Registry) Check(g *Grant) error {
	c, _ := g.current()
	err := r.Rules.Authorize(r.Rules.Table(), &c)
	if err != nil {
		g.Release()
	}
	return err
}

// Stamps says whether a held connection to a pod needs the caller header. If not, it ends once the rules ask for one.
func (r *Registry) Stamps(g *Grant) bool {
	g.member.shard.mu.Lock()
	defer g.member.shard.mu.Unlock()
	g.Unread = !r.Rules.Table().StampsBytes(g.Port) // under the lock: the sweep of a later table sees the mark
	return !g.Unread
}

// Sweep ends the open calls that the rules refuse now, and those whose address has passed to another caller.
// It returns how many of them went to a port that is no longer served.
func (r *Registry) Sweep() (withdrawn int) {
	r.sweeping.Lock()
	defer r.sweeping.Unlock()
	open := r.open.all()
	identify := len(open) > 0 && r.Rules.Table().NeedsCallers()
	allowed := map[rules.Call]bool{} // many calls are alike, and a change of the rules brings another sweep
	for _, g := range open {
		var err error
		if identify && g.Client.IsValid() {
			err = r.identify(g)
		}
		if c, held := g.current(); err == nil && held && !allowed[c] {
			err = r.Rules.Authorize(r.Rules.Table(), &c)
			allowed[c] = err == nil
		}
		if err == nil || !g.member.remove() {
			continue
		}
		if g.Holder.Revoke(err); errors.Is(err, rules.ErrNotServed) {
			withdrawn++
		}
	}
	return withdrawn
}

// identify looks a local client up again. The cluster that serves it is told if it has become known or unknown.
func (r *Registry) identify(g *Grant) error {
	g.member.shard.mu.Lock()
	defer g.member.shard.mu.Unlock()
	t := r.Rules.Table()
	route, _ := upstream.Destination{Port: g.Port, Pod: g.Pod}.Route(t)
	if !g.member.held() || !g.Caller.Known() && !t.CallerNeeded(&route) {
		return nil
	}
	now, _ := r.Caller(g.Client)
	switch {
	case now == g.Caller:
		return nil
	case now.Known() && g.known.Known() && now != g.known:
		r.Recorder.Refusals().Closed(telemetry.Egress, g.Port, t.Self, now, reasonCallerChanged)
		return tunnel.ErrDenied
	case now.Known():
		g.known = now
	}
	if g.Caller = now; g.Stream != nil {
		g.Stream.SetCaller(now)
	}
	return nil
}

// Ping returns unless a lock that calls or sweeps pass is stuck.
func (r *Registry) Ping() {
	watchdog.Pass(&r.sweeping)
	r.open.Ping()
}
