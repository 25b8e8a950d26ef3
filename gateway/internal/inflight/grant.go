package inflight

import (
	"net/netip"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/upstream"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// reasonCallerChanged ends a call whose address turns out to be another caller's.
const reasonCallerChanged access.Reason = "CallerChanged"

// Grant is a connection, flow or request under way, which ends when it loses its access.
type Grant struct {
	To     upstream.Destination
	Client netip.Addr
	// Parent is as in upstream.Search. Cluster and Via say where the call goes, and are needed only with it.
	Parent       federation.ServicePort
	Cluster, Via federation.ClusterName
	// Stream is nil where the call goes to a pod of this cluster.
	Stream *tunnel.Stream
	Call   Revocable
	// Caller is the identity with which the call has begun.
	Caller access.Caller
	// Verbatim says that its bytes go to a pod of this cluster unread, unless the port asks for the caller header.
	Verbatim bool

	shard *shard[Grant]
	// Guarded by the shard's lock.
	current   access.Caller
	known     access.Caller // the last caller that was not unknown
	unstamped bool
}

// Revocable is what a Grant ends.
type Revocable interface {
	// Revoke must not block. cause is tunnel.ErrDenied, or a *table.Forbidden.
	Revoke(cause error)
}

// RevokeFunc is a Revocable.
type RevokeFunc func(cause error)

// Revoke implements Revocable.
func (f RevokeFunc) Revoke(cause error) { f(cause) }

// Release ends the review of a grant, if that has begun.
func (g *Grant) Release() { g.shard.remove(g) }

// CurrentCaller is the client's identity as of the latest review. The grant must have been held.
func (g *Grant) CurrentCaller() access.Caller {
	g.shard.mu.Lock()
	defer g.shard.mu.Unlock()
	return g.current
}

// Grants are the calls under way. egress.Deps describes the fields.
type Grants struct {
	Table     func() *table.Table
	Serves    func(federation.ServicePort) *table.Forbidden
	Caller    func(netip.Addr) (access.Caller, bool)
	Recorder  *telemetry.Recorder
	Connector *upstream.Connector

	open set[Grant]
}

// Hold keeps a grant under review until its Release. It returns the table by which that begins, or an error if a
// table that came during the search has already taken the access away.
func (gs *Grants) Hold(g *Grant) (*table.Table, error) {
	g.shard = gs.open.pick()
	g.shard.mu.Lock()
	defer g.shard.mu.Unlock()
	t := gs.Table() // under the lock: the review of a later table finds g
	g.current, g.known, g.unstamped = g.Caller, g.Caller, g.Verbatim && !t.StampsBytes(g.To.Port)
	if g.Stream == nil && (gs.revoked(t, g) || gs.fenced(g)) {
		return nil, tunnel.ErrDenied
	}
	if err := gs.parentForbids(g); err != nil {
		return nil, err
	}
	g.shard.add(g)
	return t, nil
}

// end ends the grants for which cause returns an error. cause is called with the grant's lock held.
func (gs *Grants) end(cause func(*Grant) error) {
	for _, g := range gs.open.all() {
		var err error
		g.shard.mu.Lock()
		if _, open := g.shard.items[g]; open {
			if err = cause(g); err != nil {
				delete(g.shard.items, g)
			}
		}
		g.shard.mu.Unlock()
		if err != nil {
			g.Call.Revoke(err)
		}
	}
}

// review is end for the grants that denies is true of.
func (gs *Grants) review(denies func(*table.Table, *Grant) bool) {
	gs.end(func(g *Grant) error {
		if denies(gs.Table(), g) {
			return tunnel.ErrDenied
		}
		return nil
	})
}

// ReviewParents ends the routed calls that their parent's residency no longer allows.
func (gs *Grants) ReviewParents() { gs.end(gs.parentForbids) }

func (gs *Grants) parentForbids(g *Grant) error {
	why := gs.Connector.ParentForbids(g.Parent, g.Cluster, g.Via)
	if why == nil {
		return nil
	}
	gs.Recorder.Forbidden(telemetry.Egress, why)
	return why
}

// ReviewAccess ends the calls to this cluster's pods that the table in force no longer allows, and the
// connections that would have to carry the caller header and do not.
func (gs *Grants) ReviewAccess() {
	if len(gs.Table().Access) == 0 {
		return
	}
	gs.review(func(t *table.Table, g *Grant) bool {
		if g.unstamped && t.StampsBytes(g.To.Port) {
			gs.Recorder.Refusals().Closed(telemetry.Egress, g.To.Port, t.Self, g.current, telemetry.ReasonUnstampable)
			return true
		}
		return g.Stream == nil && gs.revoked(t, g)
	})
}

// ReviewFences ends the calls to this cluster's pods that a fence no longer allows.
func (gs *Grants) ReviewFences() {
	gs.review(func(_ *table.Table, g *Grant) bool { return g.Stream == nil && gs.fenced(g) })
}

// ReviewCallers identifies the clients of open calls again. A call ends if its address has passed to another
// caller. If its caller has become known or unknown, the cluster that serves it judges it again.
func (gs *Grants) ReviewCallers() {
	gs.review(func(t *table.Table, g *Grant) bool {
		if route, _ := g.To.Route(t); !g.current.Known() && !t.CallerNeeded(&route) {
			return false
		}
		now, _ := gs.Caller(g.Client)
		switch {
		case now == g.current:
			return false
		case now.Known() && g.known.Known() && now != g.known:
			gs.Recorder.Refusals().Closed(telemetry.Egress, g.To.Port, t.Self, now, reasonCallerChanged)
			return true
		case now.Known():
			g.known = now
		}
		if g.current = now; g.Stream != nil {
			g.Stream.SetCaller(now)
			return false
		}
		return gs.revoked(t, g)
	})
}

func (gs *Grants) revoked(t *table.Table, g *Grant) bool {
	return gs.Recorder.Refusals().Revoked(telemetry.Egress, t, g.To.Port, t.Self, g.current)
}

func (gs *Grants) fenced(g *Grant) bool {
	if gs.Serves == nil {
		return false
	}
	why := gs.Serves(g.To.Port)
	if why != nil {
		gs.Recorder.Forbidden(telemetry.Egress, why)
	}
	return why != nil
}

// Ping returns unless a lock that calls pass is stuck.
func (gs *Grants) Ping() { gs.open.Ping() }
