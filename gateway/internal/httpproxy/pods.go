package httpproxy

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/podwatch"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// idleTimeout closes a pooled connection before the 5 s after which many servers do.
	idleTimeout = 4 * time.Second
	// lately is how long a connection may have been idle to take a request that cannot be sent twice. It is
	// half of the shortest keep-alive timeout in common use, gunicorn's.
	lately = time.Second
	// forgetAfter is how long a service's pods are remembered without a request.
	forgetAfter = time.Minute
	sweepEvery  = 500 * time.Millisecond
)

// ErrNoCapacity means that the gateway has no descriptor to spare for another connection.
var ErrNoCapacity = errors.New("this gateway has no capacity for another connection")

// Pods picks a pod of our own cluster for each request, and pools the connections to them.
type Pods struct {
	// Room and Watch may be nil.
	Room  *admission.Room
	Watch *podwatch.Watch

	mu       sync.Mutex
	services map[federation.ServicePort]*service
	conns    map[*Conn]*tunnel.Acks
	sweeper  *time.Timer // nil while there is nothing to sweep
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
	// Avoid are pods that have failed the request, by Choice.Pod.
	Avoid []uint32
}

// PodExchange is an exchange with a pod that Pods has picked.
type PodExchange struct {
	Exchange
	Choice Choice

	pods    *Pods
	service *service
	pod     *pod
	conn    *Conn
	call    degraded.Call
}

// Address is the pod's "ip:port".
func (x *PodExchange) Address() string { return x.pod.address }

// Open picks a pod, and begins an exchange on a pooled or a new connection. If that pod cannot be dialed,
// another one takes its place.
func (p *Pods) Open(ctx context.Context, port federation.ServicePort, want Want) (*PodExchange, error) {
	if len(want.Served.Endpoints) == 0 {
		return nil, endpoint.ErrNone
	}
	x := p.pick(port, want)
	if x.reuse(want) {
		p.Watch.Reused(want.Served, x.conn.socket)
		return x, nil
	}
	c, err := x.dial(ctx, want)
	if err == nil && p.Room.Reserved(c) {
		tunnel.Reset(c)
		err = ErrNoCapacity
	}
	if err == nil {
		err = x.adopt(c, want)
	}
	if err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		x.pod.load--
		x.call.End(time.Since(epoch), degraded.Declined)
		return nil, err
	}
	return x, nil
}

func (w Want) sticky() bool { return w.Served.Affinity && w.From.Client.IsValid() }

func (p *Pods) pick(port federation.ServicePort, want Want) *PodExchange {
	var own string
	if want.sticky() {
		order, _ := endpoint.Order(p.Watch.Answering(want.Served), want.From) // there are endpoints
		own = order[0]
	}
	aside, preferred := p.Watch.Aside(want.Served), p.Watch.Preferred(&want.Served)
	p.mu.Lock()
	defer p.mu.Unlock()
	x := &PodExchange{pods: p, service: p.service(port)}
	x.service.pods.Update(want.Served.Endpoints)
	x.service.setAside(aside)
	if x.service.usedAt = time.Now(); own != "" {
		x.pod = x.service.pods.All()[slices.Index(want.Served.Endpoints, own)]
	} else {
		x.pod, x.Choice.Another = x.service.pickNear(preferred, want.Avoid, x.service.usedAt)
	}
	x.begin(x.service.usedAt)
	return x
}

// begin gives the request to x.pod. The caller holds the lock.
func (x *PodExchange) begin(now time.Time) {
	x.Choice.Pod, x.call = x.pod.id, x.pod.health.Begin(now.Sub(epoch), degraded.Kind{})
	x.pod.load++
}

// Tell implements Judge.
func (x *PodExchange) Tell(o degraded.Outcome) {
	if x.call.Sampled() {
		x.pods.mu.Lock()
		defer x.pods.mu.Unlock()
		x.call.End(time.Since(epoch), o)
	}
}

// service is called with the lock held.
func (p *Pods) service(port federation.ServicePort) *service {
	if p.services == nil {
		p.services, p.conns = map[federation.ServicePort]*service{}, map[*Conn]*tunnel.Acks{}
	}
	s := p.services[port]
	if s == nil {
		s = newService()
		p.services[port] = s
	}
	if p.sweeper == nil {
		p.sweeper = time.AfterFunc(sweepEvery, p.sweep)
	}
	return s
}

// reuse begins the exchange on a pooled connection, if there is one.
func (x *PodExchange) reuse(want Want) bool {
	for x.conn = x.pooled(want.HTTP2); x.conn != nil; x.conn = x.pooled(want.HTTP2) {
		if !want.HTTP2 && !want.Repeatable && x.conn.Idle() > lately {
			x.conn.Close() // a server that serves one connection at a time would not take a new one beside it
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
	if http2 {
		if i := slices.IndexFunc(x.pod.shared, (*Conn).Usable); i >= 0 {
			return x.pod.shared[i]
		}
		return nil
	}
	last := len(x.pod.idle) - 1
	if last < 0 {
		return nil
	}
	c := x.pod.idle[last]
	x.pod.idle = slices.Delete(x.pod.idle, last, last+1)
	return c
}

func (x *PodExchange) dial(ctx context.Context, want Want) (*socket.Conn, error) {
	if want.sticky() {
		return x.pods.Watch.Connect(ctx, want.Served, want.From, want.Wait)
	}
	x.pods.mu.Lock()
	order := []string{x.pod.address}
	if len(x.service.pods.All()) > 0 {
		order = x.service.dialOrder(x.pod, want.Avoid, time.Now())
	}
	x.pods.mu.Unlock()
	c, err := endpoint.DialInOrder(ctx, order, x.pods.Watch.Dialing(want.Served, want.Wait))
	if err == nil {
		x.pods.Watch.Dialed(want.Served, c)
	}
	return c, err
}

// adopt begins the exchange on a new connection, which may lead to another pod than was picked.
func (x *PodExchange) adopt(c *socket.Conn, want Want) error {
	p := x.pods
	p.mu.Lock()
	if c.Remote() != x.pod.at {
		x.call.End(time.Since(epoch), degraded.Refused)
		x.pod.load--
		x.pod = x.service.pods.Find(c.Remote())
		x.begin(time.Now())
	}
	p.mu.Unlock()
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
	if p.conns[x.conn] = new(tunnel.Acks); want.HTTP2 {
		x.pod.shared = append(x.pod.shared, x.conn)
	}
	return nil
}

// Close implements Exchange. The connection goes back to the pool if it can be reused.
func (x *PodExchange) Close(r Result) {
	x.Exchange.Close(r)
	x.pods.mu.Lock()
	defer x.pods.mu.Unlock()
	x.pod.load--
	x.call.Accepted()
	if x.call.Sampled() {
		x.call.End(time.Since(epoch), degraded.Void) // if no try has told more
	}
	switch {
	case x.conn.isClosed():
		delete(x.pods.conns, x.conn)
	case x.conn.h2 == nil:
		x.pod.idle = append(x.pod.idle, x.conn)
	}
}

// epoch is where the monotonic clock for tunnel.Acks and the pods' health begins.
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
	for port, s := range p.services {
		for _, pod := range s.pods.All() {
			pod.idle, pod.shared = slices.DeleteFunc(pod.idle, (*Conn).isClosed), slices.DeleteFunc(pod.shared, (*Conn).isClosed)
		}
		if time.Since(s.usedAt) >= forgetAfter {
			delete(p.services, port)
		}
	}
	if p.sweeper == nil || len(p.services) == 0 && len(p.conns) == 0 {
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
	clear(p.services)
}
