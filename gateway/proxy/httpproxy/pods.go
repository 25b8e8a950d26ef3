package httpproxy

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// idleTimeout closes a pooled connection before the 5 s after which many servers do.
	idleTimeout = 4 * time.Second
	// lately is how long a connection may have been idle to take a request that cannot be sent twice. It is
	// half of the shortest keep-alive timeout in common use, gunicorn's.
	lately     = time.Second
	sweepEvery = 500 * time.Millisecond
)

// ErrNoCapacity means that the gateway has no descriptor to spare for another connection.
var ErrNoCapacity = errors.New("this gateway has no capacity for another connection")

// Pods pools the connections to the pods of our own cluster.
type Pods struct {
	// Room may be nil.
	Room  *admission.Room
	Watch *picker.Watch

	mu      sync.Mutex
	pools   map[poolKey][]*Conn
	conns   map[*Conn]*tunnel.Acks
	sweeper *time.Timer // nil while there is nothing to sweep
}

// poolKey names a pod's connections of HTTP/2, or its idle ones of HTTP/1, of which the last was used last. When the
// table drops the pod they get no new request, and idle out.
type poolKey struct {
	pod   *picker.Pod
	http2 bool
}

// Choice says which pod has a request.
type Choice struct {
	// Pod is for Want.Avoid. It is never 0, and means something only in the cluster that has chosen.
	Pod uint32
	// Another says that a retry would find another pod that is neither avoided nor degraded.
	Another bool
	// Detour says that the request's session keeps its own pod, which is another one.
	Detour bool
}

// Want describes a request that needs a pod.
type Want struct {
	Served table.Served
	// From decides the pod where the service has affinity.
	From  endpoint.Request
	Wait  endpoint.Wait
	HTTP2 bool
	// Repeatable says that the request can be sent again, if its connection turns out to be closing.
	Repeatable bool
	// Fresh asks for a new HTTP/1 connection. A pod that has closed one under the request may be closing all.
	Fresh bool
	// Avoid are pods that have failed the request, by Choice.Pod.
	Avoid []uint32
}

// NewWant describes the request r to a served port. The result's Avoid shares memory with r.
func NewWant(r *tunnel.HTTPRequest, served table.Served, from endpoint.Request, wait endpoint.Wait) Want {
	return Want{Served: served, From: from, Wait: wait, HTTP2: r.Version == 2, Repeatable: r.Repeatable, Fresh: r.Fresh, Avoid: r.Avoid[:]}
}

// PodExchange is an exchange with a pod that Pods has picked.
type PodExchange struct {
	Exchange
	Choice Choice
	// Queued is how long a peer's request has waited at this gateway, and Dialed how long Open has then taken. The
	// caller of ServeStream sets them.
	Queued, Dialed time.Duration

	pods *Pods
	pick picker.Pick
	conn *Conn
	// failures are further statuses that count against the pod.
	failures []int
}

// Address is the pod's "ip:port".
func (x *PodExchange) Address() string { return x.pick.Pod.Address }

// Open picks a pod, and begins an exchange on a pooled or a new connection. If that pod cannot be dialed,
// another one takes its place.
func (p *Pods) Open(ctx context.Context, port federation.ServicePort, want Want) (*PodExchange, error) {
	want.Served.Port, want.From.Pod = port, ""
	pick, err := p.Watch.Pick(&want.Served, want.From, want.Avoid)
	if err != nil {
		return nil, err
	}
	x := &PodExchange{pods: p, pick: pick, failures: want.Served.Degraded.FailureCodes}
	if x.reuse(want) {
		x.pick.Reused(x.conn.socket)
	} else if err := x.dial(ctx, want); err != nil {
		x.pick.Report(degraded.Declined)
		x.pick.Done()
		return nil, err
	}
	x.Choice = Choice{Pod: x.pick.Pod.ID, Another: x.pick.Another, Detour: x.pick.Detour()}
	return x, nil
}

// tell reports a try's outcome, and the status of its response if it has one.
func (x *PodExchange) tell(o degraded.Outcome, status int) {
	if slices.Contains(x.failures, status) {
		o = degraded.Failed
	}
	x.pick.Report(o)
}

// reuse begins the exchange on a pooled connection, if there is one.
func (x *PodExchange) reuse(want Want) bool {
	for x.conn = x.pooled(want.HTTP2); x.conn != nil; x.conn = x.pooled(want.HTTP2) {
		if !want.HTTP2 && (want.Fresh || !want.Repeatable && x.conn.Idle() > lately) {
			x.conn.Close() // a server that serves one connection at a time would not take a new one beside it
			if want.Fresh {
				return false // one makes room; the others may still serve
			}
			continue
		}
		if x.Exchange = x.conn.Open(); x.Exchange != nil {
			return true
		}
	}
	return false
}

func (x *PodExchange) pooled(http2 bool) *Conn {
	x.pods.mu.Lock()
	defer x.pods.mu.Unlock()
	key := poolKey{x.pick.Pod, http2}
	pool := x.pods.pools[key]
	if http2 {
		if i := slices.IndexFunc(pool, (*Conn).Usable); i >= 0 {
			return pool[i]
		}
		return nil
	}
	last := len(pool) - 1
	if last < 0 {
		return nil
	}
	c := pool[last]
	x.pods.pools[key] = slices.Delete(pool, last, last+1)
	return c
}

// dial begins the exchange on a new connection, which may lead to another pod than was picked.
func (x *PodExchange) dial(ctx context.Context, want Want) error {
	p := x.pods
	c, err := x.pick.Dial(ctx, want.From, want.Avoid, want.Wait)
	if err != nil {
		return err
	}
	if p.Room.Reserved(c) {
		tunnel.Reset(c)
		return ErrNoCapacity
	}
	if want.HTTP2 && x.reuse(want) { // another request has dialed meanwhile
		_ = c.Close()
		return nil
	}
	x.conn = newConn(c, want.HTTP2, pooledHTTP2, func() {})
	x.conn.socket = c
	if x.Exchange = x.conn.Open(); x.Exchange == nil {
		x.conn.Close()
		return errClosed
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns == nil {
		p.pools, p.conns = map[poolKey][]*Conn{}, map[*Conn]*tunnel.Acks{}
	}
	if p.sweeper == nil {
		p.sweeper = time.AfterFunc(sweepEvery, p.sweep)
	}
	if p.conns[x.conn] = new(tunnel.Acks); want.HTTP2 {
		x.pool()
	}
	return nil
}

// pool offers the connection to other requests. The caller holds the lock.
func (x *PodExchange) pool() {
	key := poolKey{x.pick.Pod, x.conn.h2 != nil}
	x.pods.pools[key] = append(x.pods.pools[key], x.conn)
}

// Close implements Exchange. The connection goes back to the pool if it can be reused.
func (x *PodExchange) Close(r Result) {
	x.Exchange.Close(r)
	x.pick.Done()
	if x.conn.h2 != nil { // it has stayed in the pool, and sweep drops it once it is closed
		return
	}
	x.pods.mu.Lock()
	defer x.pods.mu.Unlock()
	if x.conn.isClosed() {
		delete(x.pods.conns, x.conn)
	} else {
		x.pool()
	}
}

// epoch is where the monotonic clock for tunnel.Acks begins.
var epoch = time.Now()

// sweep closes the connections that have been idle for too long, or whose pod has died without a word.
func (p *Pods) sweep() {
	p.mu.Lock()
	conns := maps.Clone(p.conns)
	p.mu.Unlock()
	for c, acks := range conns {
		switch {
		case c.Idle() >= idleTimeout:
			c.Retire()
		case c.Busy() && acks.Dead(c.socket, time.Since(epoch)):
			c.Close()
		case c.h2 != nil:
			c.h2.ShedStalled()
			c.h2.Probe()
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.conns, func(c *Conn, _ *tunnel.Acks) bool { return c.isClosed() })
	for key, pool := range p.pools {
		if p.pools[key] = slices.DeleteFunc(pool, (*Conn).isClosed); len(p.pools[key]) == 0 {
			delete(p.pools, key)
		}
	}
	if p.sweeper == nil || len(p.conns) == 0 {
		p.sweeper = nil
		return
	}
	p.sweeper.Reset(sweepEvery)
}

// Close ends all connections.
func (p *Pods) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sweeper != nil {
		p.sweeper.Stop()
		p.sweeper = nil
	}
	for c := range p.conns {
		c.Close()
	}
	clear(p.conns)
	clear(p.pools)
}

// Ping returns unless a lock that all calls pass is stuck.
func (p *Pods) Ping() { watchdog.Pass(&p.mu) }
