package egress

import (
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// reasonCallerChanged ends a call whose address turns out to be another caller's.
const reasonCallerChanged access.Reason = "CallerChanged"

// grant is a connection, flow or request under way, which ends when it loses its access.
type grant struct {
	to     destination
	client netip.Addr
	stream *tunnel.Stream // nil where it goes to a pod of our own cluster
	call   revocable

	// Guarded by the lock of grants.
	caller   access.Caller
	known    access.Caller // the last caller that was not unknown
	verbatim bool          // its bytes reach a pod of our own cluster as they are
}

// revocable is what a grant ends. revoke may be called after its end, and must not block.
type revocable interface{ revoke() }

type revokeFunc func()

func (f revokeFunc) revoke() { f() }

type grants struct {
	mu   sync.Mutex
	open map[*grant]struct{}
}

// hold keeps a grant under review until release. It returns the table by which that begins, or nil if a
// table that came during the search has already taken the access away.
func (e *Egress) hold(g *grant) *table.Table {
	e.grants.mu.Lock()
	defer e.grants.mu.Unlock()
	t := e.deps.Table() // under the lock: the review of a later table finds g
	if g.stream == nil && (e.revoked(t, g) || e.fenced(g)) {
		return nil
	}
	if e.grants.open == nil {
		e.grants.open = map[*grant]struct{}{}
	}
	g.known, g.verbatim = g.caller, g.verbatim && !t.StampsBytes(g.to.Port)
	e.grants.open[g] = struct{}{}
	return t
}

func (e *Egress) release(g *grant) {
	e.grants.mu.Lock()
	defer e.grants.mu.Unlock()
	delete(e.grants.open, g)
}

func (e *Egress) callerOf(g *grant) access.Caller {
	e.grants.mu.Lock()
	defer e.grants.mu.Unlock()
	return g.caller
}

func (e *Egress) revoked(t *table.Table, g *grant) bool {
	return e.deps.Recorder.Refusals().Revoked(telemetry.Egress, t, g.to.Port, t.Self, g.caller)
}

// review ends the grants for which ends is true. ends is called with the lock held, which is given up
// between two grants so that new requests do not wait for all of them.
func (e *Egress) review(ends func(*table.Table, *grant) bool) {
	e.grants.mu.Lock()
	all := slices.Collect(maps.Keys(e.grants.open))
	e.grants.mu.Unlock()
	for _, g := range all {
		e.grants.mu.Lock()
		_, open := e.grants.open[g]
		over := open && ends(e.deps.Table(), g)
		if over {
			delete(e.grants.open, g)
		}
		e.grants.mu.Unlock()
		if over {
			g.call.revoke()
		}
	}
}

// ReviewAccess ends the calls to our own cluster's pods that the table in force no longer allows, and the
// connections that would have to carry the caller header and do not.
func (e *Egress) ReviewAccess() {
	if len(e.deps.Table().Access) == 0 {
		return
	}
	e.review(func(t *table.Table, g *grant) bool {
		if g.verbatim && t.StampsBytes(g.to.Port) {
			e.deps.Recorder.Refusals().Closed(telemetry.Egress, g.to.Port, t.Self, g.caller, telemetry.ReasonUnstampable)
			return true
		}
		return g.stream == nil && e.revoked(t, g)
	})
}

// ReviewFences ends the calls to our own cluster's pods that a fence no longer allows.
func (e *Egress) ReviewFences() {
	e.review(func(_ *table.Table, g *grant) bool { return g.stream == nil && e.fenced(g) })
}

func (e *Egress) fenced(g *grant) bool {
	if e.deps.Serves == nil {
		return false
	}
	why := e.deps.Serves(g.to.Port)
	if why != nil {
		e.deps.Recorder.Forbidden(telemetry.Egress, why)
	}
	return why != nil
}

// ReviewCallers identifies the clients of open calls again. A call ends if its address has passed to another
// caller. If its caller has become known or unknown, the cluster that serves it judges it again.
func (e *Egress) ReviewCallers() {
	e.review(func(t *table.Table, g *grant) bool {
		if route, _ := g.to.route(t); !g.caller.Known() && !t.CallerNeeded(&route) {
			return false
		}
		now, _ := e.deps.Callers.Lookup(g.client)
		switch {
		case now == g.caller:
			return false
		case now.Known() && g.known.Known() && now != g.known:
			e.deps.Recorder.Refusals().Closed(telemetry.Egress, g.to.Port, t.Self, now, reasonCallerChanged)
			return true
		case now.Known():
			g.known = now
		}
		if g.caller = now; g.stream != nil {
			g.stream.SetCaller(now)
			return false
		}
		return e.revoked(t, g)
	})
}
