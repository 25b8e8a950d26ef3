package egress

import (
	"context"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/answer"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// passage is a client whose bytes go to what has accepted it.
type passage struct {
	*visit
	ctx    context.Context // cuts it off
	client *socket.Conn
	up     upstream
	first  *early
	stop   func() bool // of what waits for ctx
	gone   [2]func()   // end the eyes on where the route goes, and on how much comes
	grant  grant
	answer *answer.Watch // nil if nobody wants to know
}

// live carries both directions to their end. Thousands of idle clients wait in it: what
// comes before and after is done in calls of their own, so that the stack is small.
func (p *passage) live() {
	if p.begin() {
		p.end(p.up.stream.Relay(p.client))
	}
}

// cut ends what has accepted the client, however long that would go on by itself.
func (p *passage) cut() {
	if p.up.endpoint != nil {
		tunnel.Reset(p.up.endpoint)
		return
	}
	p.up.stream.Abort()
}

// target is who carries it; its cluster is known from the start, and stays.
func (p *passage) target() (federation.ClusterName, pacer) {
	if p.up.stream == nil {
		return p.rec.Cluster, nil
	}
	return p.rec.Cluster, p.up.stream
}

// retire ends the passage at both ends, so that its client makes a new connection.
func (p *passage) retire() {
	p.cut()
	tunnel.Reset(p.client)
}

// revoke implements revocable.
func (p *passage) revoke() {
	if p.up.stream != nil {
		p.up.stream.Reset(tunnel.ErrDenied)
	}
	p.retire()
}

// begin sends what is kept of the early bytes. It returns false when nothing is left to
// do. The passage ends with ctx at the latest: a client that has said all it has to say is
// not read any more, so that its reset alone would leave an upstream that never ends.
func (p *passage) begin() bool {
	p.stop = context.AfterFunc(p.ctx, p.cut)
	p.gone[0] = p.e.carries(&carried{port: p.port, pinned: p.pod.Name != "", cluster: p.rec.Cluster, quiet: quietFor(p.client), cut: p.retire, dead: p.up.dead()})
	p.gone[1] = p.e.flows(&flow{client: p.client, port: p.port, pod: p.pod, target: p.target})
	rest, gone := p.first.from(p.up.earlySent)
	p.first = nil
	p.watchAnswer()
	if gone != nil { // the kernel tells of a reset once: whoever reads next would take it for an end
		p.cut()
		tunnel.Reset(p.client)
		p.end(tunnel.Result{LocalFailed: true}, &clientGone{gone})
		return false
	}
	p.grant = grant{to: destination{p.port, p.pod}, client: p.rec.Client.Addr(), stream: p.up.stream, call: p, caller: p.caller, verbatim: p.up.stream == nil}
	t := p.e.hold(&p.grant)
	if t == nil {
		p.retire()
		p.end(tunnel.Result{}, tunnel.ErrDenied)
		return false
	}
	if p.up.endpoint != nil {
		p.splice(t, rest)
		return false
	}
	if len(rest) == 0 {
		return true
	}
	if err := p.up.stream.Early(rest); err != nil {
		p.up.stream.Abort()
		tunnel.Reset(p.client)
		p.end(tunnel.Result{}, err)
		return false
	}
	return true
}

// splice carries a client to an endpoint of our own cluster. It uses our own capacity; a
// stream uses its ingress's.
func (p *passage) splice(t *table.Table, rest []byte) {
	ports := p.e.deps.Recorder.Ports()
	ports.Take(p.port)
	splice := p.e.splice
	if t.StampsBytes(p.port) {
		splice = p.stampedSplice
	}
	res, err := splice(p.client, p.up.endpoint, rest)
	ports.Give(p.port)
	p.end(res, err)
}

func (p *passage) end(res tunnel.Result, err error) {
	p.stop()
	p.gone[0]()
	p.gone[1]()
	p.e.release(&p.grant)
	p.rec.Sent, p.rec.Received, p.rec.Err = p.rec.Sent+res.Sent, p.rec.Received+res.Received, err // HTTP may have come before
	p.endAnswer(res, err)
	p.up.attempt.Ended(resilience.Nobodys) // its answer has been judged
	if err != nil {
		p.rec.Outcome = "reset"
	}
	if err != nil && !res.LocalFailed && !p.failed && p.ctx.Err() == nil && !denied(err) {
		p.e.deps.Recorder.Calls().Failed(p.port)
	}
	p.visit.end()
}
