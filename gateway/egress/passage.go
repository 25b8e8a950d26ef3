package egress

import (
	"cmp"
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/pods/tcpresult"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// passage is a client whose bytes go to what has accepted it.
type passage struct {
	*visit
	ctx       context.Context // cuts it off
	client    *socket.Conn
	up        upstream.Conn
	first     *upstream.Early
	stop      func() bool // of what waits for ctx
	unshape   func()      // ends the measuring of its bandwidth
	grant     inflight.Grant
	placement inflight.Placement
	session   inflight.Session
	answer    *tcpresult.Watch
}

// live carries both directions to their end. Thousands of idle clients wait in it: what
// comes before and after is done in calls of their own, so that the stack is small.
func (p *passage) live() {
	if p.begin() {
		p.end(p.up.Stream.Relay(p.local()))
	}
}

// local is the client's connection as the relay uses it.
func (p *passage) local() tunnel.Local {
	if p.upgrade != nil {
		return p.upgrade.Conn
	}
	return p.client
}

// cut ends what has accepted the client, however long that would go on by itself.
func (p *passage) cut() {
	if p.up.Endpoint != nil {
		tunnel.Reset(p.up.Endpoint)
		return
	}
	p.up.Stream.Abort()
}

// target is who carries it; its cluster is known from the start, and stays.
func (p *passage) target() (destination, federation.ClusterName, inflight.Pacer) {
	to := destination{Port: p.port, Pod: p.pod}
	if p.up.Stream == nil {
		return to, p.rec.Cluster, nil
	}
	return to, p.rec.Cluster, p.up.Stream
}

// Quiet implements inflight.Evictable.
func (p *passage) Quiet() time.Duration { return inflight.Quiet(p.client) }

// Evict ends the passage at both ends, so that its client makes a new connection.
func (p *passage) Evict() {
	p.cut()
	tunnel.Reset(p.client)
}

// peerStops says whether the peer's gateway or the relay's is stopping. A cluster that has no other one keeps its
// clients for as long as it can.
func (p *passage) peerStops() (deadline time.Time, stopping bool) {
	if p.up.Stream == nil || !p.up.Stream.Leaving() || !p.e.connector.AnyAvailable(cmp.Or(p.up.Via, p.placement.Cluster)) {
		return time.Time{}, false
	}
	return p.up.Stream.PeerDeadline(), true
}

// Revoke implements inflight.Revocable.
func (p *passage) Revoke(cause error) {
	if p.up.Stream != nil {
		p.up.Stream.Reset(cause)
	}
	p.Evict()
}

// begin sends what is kept of the early bytes. It returns false when nothing is left to
// do. The passage ends with ctx at the latest: a client that has said all it has to say is
// not read any more, so that its reset alone would leave an upstream that never ends.
func (p *passage) begin() bool {
	p.stop = context.AfterFunc(p.ctx, p.cut)
	p.session = inflight.Session{Conn: p.client, PeerStops: p.peerStops, Detour: p.detour()}
	p.placement = inflight.Placement{Place: inflight.Place{Port: p.port, Cluster: p.rec.Cluster, Pod: p.pod}, Conn: p, Session: &p.session, Dead: p.up.DeadCheck()}
	p.e.closer.Add(&p.placement)
	p.unshape = p.e.shaper.Add(&inflight.Flow{Client: p.client, Target: p.target})
	rest, gone := p.first.Data[p.up.EarlySent:], p.first.Err
	p.first = nil
	p.watchAnswer()
	if gone != nil { // the kernel tells of a reset once: whoever reads next would take it for an end
		p.cut()
		tunnel.Reset(p.client)
		p.end(tunnel.Result{LocalFailed: true}, &upstream.ClientGoneError{Cause: gone})
		return false
	}
	p.grant = p.grantFor(&p.up, p)
	if err := p.e.deps.Calls.Hold(&p.grant); err != nil {
		p.Evict()
		p.end(tunnel.Result{}, err)
		return false
	}
	if p.upgrade != nil {
		p.upgrade.OnTimeout(p.cut)
	}
	if p.up.Endpoint != nil {
		p.up.Endpoint.ResetOnExit()
		p.splice(rest)
		return false
	}
	if len(rest) == 0 {
		return true
	}
	if err := p.up.Stream.Early(rest); err != nil {
		p.up.Stream.Abort()
		tunnel.Reset(p.client)
		p.end(tunnel.Result{}, err)
		return false
	}
	return true
}

// splice carries a client to an endpoint of our own cluster. It uses our own capacity; a
// stream uses its ingress's.
func (p *passage) splice(rest []byte) {
	ports := p.e.deps.Recorder.Ports()
	ports.Take(p.port)
	p.client.PaceReads(p.e.pace(p.port))
	p.up.Endpoint.PaceReads(p.e.pace(p.port))
	var res tunnel.Result
	var err error
	switch {
	case p.e.deps.Calls.Stamps(&p.grant):
		res, err = p.copyBoth(p.stamped(), rest)
	case p.upgrade != nil:
		res, err = p.copyBoth(p.unstamped(), rest)
	case p.e.deps.Table().Served[p.port].HTTP:
		res, err = p.e.pipes.spliceFiltered(p.client, p.unstamped(), rest)
	default:
		res, err = p.e.pipes.splice(p.client, p.up.Endpoint, rest)
	}
	ports.Give(p.port)
	p.end(res, err)
}

func (p *passage) end(res tunnel.Result, err error) {
	p.stop()
	p.placement.Remove()
	p.unshape()
	p.grant.Release()
	p.rec.Sent, p.rec.Received, p.rec.Err = p.rec.Sent+res.Sent, p.rec.Received+res.Received, err // HTTP may have come before
	p.endAnswer(res, err)
	p.up.Attempt.Ended(resilience.Nobodys) // its answer has been judged
	if err != nil {
		p.rec.Outcome = "reset"
	}
	if err != nil && !res.LocalFailed && !p.failed && !p.session.Spared() && p.ctx.Err() == nil && !upstream.Denied(err) {
		p.e.deps.Recorder.Calls().Port(p.port).Count(true)
	}
	p.visit.end()
}
