package ingress

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/fault"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/ingress/dispatch"
	"github.com/causeway-mesh/causeway/gateway/limits"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/proxy/udp"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// tunnel authenticates a peer gateway, and leaves its tunnel to be served.
func (g *Ingress) tunnel(ctx context.Context, a *dispatch.Conn) dispatch.Stage {
	conn, began := socket.TLSServer(a, g.tls), g.deps.Now()
	return a.Authenticate(conn, func(id identity.ID) { g.keep(ctx, a, conn, id, began) })
}

// keep leaves an authenticated tunnel to be served, if its peer may have one more.
func (g *Ingress) keep(ctx context.Context, a *dispatch.Conn, conn *tls.Conn, id identity.ID, began time.Duration) {
	if !g.tunnels.Take(id.Cluster) {
		g.deps.Recorder.Refused("tunnel_limit")
		return
	}
	t, ended := g.newTunnel(ctx, conn, id, "", began)
	a.Then(func() {
		ended(t.Run(ctx))
		g.tunnels.Give(id.Cluster)
	})
}

// newTunnel makes a peer's tunnel known, whose handshake began at that time; ended is told the cause of its end.
func (g *Ingress) newTunnel(ctx context.Context, conn *tls.Conn, id identity.ID, via federation.ClusterName, began time.Duration) (t *tunnel.Tunnel, ended func(error)) {
	cfg := tunnel.Config{Instance: g.cfg.Instance, Cluster: g.cfg.Cluster, Peer: id.Cluster, Via: via, Budget: g.deps.Budget, Workers: &g.workers,
		LossyCongestion: g.cfg.LossyCongestion, Handshake: g.deps.Now() - began, CPU: limits.CPU{Room: g.deps.Room, Table: g.deps.Table, Recorder: g.deps.Recorder}}
	t = tunnel.New(conn, cfg, tunnel.Hooks{
		OnHello:   func(t *tunnel.Tunnel, h tunnel.Hello) { g.callers.add(t, h); g.greet(t, h); g.vouch(t); g.offer(t) },
		OnOpen:    func(in *tunnel.Incoming) { g.Serve(ctx, in, id) },
		OnIdle:    g.offer,
		OnUnknown: g.deps.Metrics,
	}, g.deps.Now)
	g.mu.Lock()
	g.live[t] = id
	if g.draining {
		g.sayDrain(t)
	}
	g.mu.Unlock()
	return t, func(cause error) {
		g.callers.remove(t)
		if p := g.dialler(t, tunnel.ForBeats); p != nil {
			p.PeerBeatsEnd(t)
		}
		g.mu.Lock()
		delete(g.live, t)
		g.mu.Unlock()
		if p := g.dialler(t, tunnel.ForData); p != nil {
			p.Release(t)
		}
		g.deps.Log.Debug("tunnel ended", "cluster", string(id.Cluster), "cause", cause)
	}
}

// serveRequest is the rest of admitStream for a stream that carries one HTTP request. It returns when the
// stream has ended, or the reason to refuse it.
func (g *Ingress) serveRequest(ctx context.Context, in *tunnel.Incoming, c *call, served table.Served) tunnel.Reason {
	began, queued := time.Now(), in.Age()
	stamp := g.deps.Table().Access[c.Port.Service].CallerHeader() // the rules go with their export, before its streams do
	x, reason := g.pickPod(ctx, c, &served, began)
	if reason != allowed {
		return reason
	}
	conn, err := in.Conn()
	if err == nil {
		err = in.Accept(0)
	}
	if err != nil {
		x.Close(httpproxy.Result{})
		return allowed
	}
	rec := g.recordStream(in, c, time.Since(began))
	x.Queued, x.Dialed = queued, rec.Connect
	var traced *tracing.Call
	err = httpproxy.ServeStream(conn, in.Request.HTTP, x, func(r *httpproxy.Request) {
		if stamp || g.deps.Table().Access[c.Port.Service].CallerHeader() { // asked again: a peer can hold its request back
			x.Exchange = httpproxy.Stamp(x.Exchange, c.Cluster, in.Caller())
		} else {
			x.Exchange = httpproxy.Unstamp(x.Exchange, r.Head)
		}
		x.Exchange = g.drilledExchange(x.Exchange, c, r.Head)
		traced = g.traceRequest(&rec, began, r)
	})
	traced.Served(x.Address(), err)
	// A failed request is not counted against the service's health, which all clusters route by: it may be one
	// client's bad path. The peers judge that.
	g.ended(&rec, time.Since(began)-rec.Connect, tunnel.Result{Sent: in.Sent(), Received: in.Received()}, err)
	<-in.Done()
	return allowed
}

// pickPod is reach for a request that has been served since began.
func (g *Ingress) pickPod(ctx context.Context, c *call, served *table.Served, began time.Time) (*httpproxy.PodExchange, tunnel.Reason) {
	if served.ProxyProtocol {
		return nil, tunnel.Dedicated
	}
	x, err := g.pods.Open(ctx, c.Port, httpproxy.NewWant(&c.in.Request.HTTP, *served, c.request(), g.wait(ctx, c)))
	switch {
	case err == nil && c.expired():
		x.Close(httpproxy.Result{})
		return nil, tunnel.Expired
	case err == nil:
		return x, allowed
	case errors.Is(err, httpproxy.ErrNoCapacity), admission.Scarce(err):
		return nil, tunnel.Full
	}
	return nil, g.noEndpoint(ctx, c, time.Since(began), err)
}

// admitFlow is the rest of admitStream for a UDP port.
func (g *Ingress) admitFlow(ctx context.Context, in *tunnel.Incoming, c *call, served table.Served) (rest func(), reason tunnel.Reason) {
	flow, pod, reason := g.openFlow(ctx, in, c, served)
	if reason != allowed {
		return nil, reason
	}
	rec := g.recordStream(in, c, 0)
	done := g.account(&rec)
	return func() {
		res, err := g.carryFlow(in, c, flow, pod)
		pod.Close()
		flow.End()
		done(tunnel.Result{Sent: res.Sent, Received: res.Received, LocalFailed: errors.Is(err, udp.ErrRefused)}, err)
	}, allowed
}

func (g *Ingress) openFlow(ctx context.Context, in *tunnel.Incoming, c *call, served table.Served) (*udp.Flow, *udp.Pod, tunnel.Reason) {
	metrics := g.deps.Recorder.UDP(telemetry.Ingress, c.Port)
	pod, err := udp.Dial(g.deps.Pods, served, c.request(), g.deps.Room, metrics)
	if admission.Scarce(err) {
		g.udp.Evict()
		return nil, nil, tunnel.Full
	}
	if err != nil {
		if c.pod == "" {
			g.deps.Recorder.Ports().Outcome(c.Port, true)
		}
		g.deps.Log.Debug("no endpoint", "service", c.Port.String(), "error", err)
		c.dialError = endpoint.FailureOf(err).Kind
		return nil, nil, tunnel.NoEndpoint
	}
	flow := g.udp.Open(ctx, in, metrics)
	if flow == nil {
		pod.Close()
		return nil, nil, tunnel.Overloaded // Full would turn TCP away from this gateway too
	}
	return flow, pod, allowed
}

// carryFlow accepts a stream, and exchanges datagrams between it and a pod until either ends.
func (g *Ingress) carryFlow(in *tunnel.Incoming, c *call, flow *udp.Flow, pod *udp.Pod) (udp.Result, error) {
	if err := in.Accept(0); err != nil {
		return udp.Result{}, err
	}
	stream, err := udp.NewStream(in.Stream)
	if err != nil {
		return udp.Result{}, err
	}
	ctx, stop := context.WithCancelCause(flow.Context())
	defer stop(nil)
	var answers sync.WaitGroup
	defer answers.Wait()
	defer pod.Close()
	paceAnswers, paceRequests := g.pace(c.Port), g.pace(c.Port)
	answers.Go(func() {
		stop(pod.Receive(func(datagram []byte) {
			flow.Put(datagram)
			paceAnswers(bulk.DatagramCost + len(datagram))
		}))
	})
	return flow.Carry(ctx, udp.Relay{
		Link: stream,
		Deliver: func(datagram []byte) error {
			defer paceRequests(bulk.DatagramCost + len(datagram))
			err := pod.Send(datagram)
			if errors.Is(err, udp.ErrRefused) {
				stop(err)
			}
			return err
		},
		Check: func() error {
			if err := g.deps.Calls.Check(&c.Grant); err != nil {
				return err
			}
			return pod.Check(g.deps.Table().Served[c.Port])
		},
	})
}

// serveTransit takes a stream that carries a tunnel to a gateway of target, until it ends. id is the opener's.
func (g *Ingress) serveTransit(ctx context.Context, in *tunnel.Incoming, id identity.ID, target federation.ClusterName) tunnel.Reason {
	switch {
	case !g.member(id.Cluster, id.TrustDomain):
		return tunnel.Refused
	case in.Tunnel().Via() != "":
		return tunnel.SecondHop
	case !g.deps.Room.Take():
		return tunnel.Full
	}
	defer g.deps.Room.Give()
	if !g.enter() {
		return tunnel.Draining
	}
	if target == g.cfg.Cluster {
		g.serving.Done() // a drain waits for the streams of a tunnel, not for the tunnel
		return g.serveRelayed(ctx, in, id.Cluster)
	}
	defer g.serving.Done()
	grant := &inflight.Grant{Call: rules.Call{Way: rules.Transit, Cluster: id.Cluster}, Holder: inflight.RevokeFunc(in.Reset)}
	if g.deps.Calls.Rules.Authorize(g.deps.Table(), &grant.Call) != nil || g.deps.Calls.Hold(grant) != nil {
		return tunnel.NoTransit
	}
	defer grant.Release()
	return g.relay.Serve(ctx, in, id.Cluster)
}

// serveRelayed authenticates the gateway at the far end of a stream from a relay, and serves its tunnel.
func (g *Ingress) serveRelayed(ctx context.Context, in *tunnel.Incoming, via federation.ClusterName) tunnel.Reason {
	if !g.tunnels.Take(via) {
		return tunnel.Full
	}
	defer g.tunnels.Give(via)
	stream, err := in.Conn()
	if err != nil || in.Accept(0) != nil {
		return allowed // the relay has given up
	}
	handshake, cancel := context.WithTimeout(ctx, g.cfg.HandshakeTimeout)
	defer cancel()
	conn, began := socket.TLSServer(stream, g.tls), g.deps.Now()
	var id identity.ID
	if err = conn.HandshakeContext(handshake); err == nil {
		id, err = identity.PeerID(conn.ConnectionState())
	}
	if err != nil {
		g.deps.Recorder.Refused("handshake")
		g.deps.Log.Debug("peer refused", "via", string(via), "error", err)
		return allowed
	}
	t, ended := g.newTunnel(ctx, conn, id, via, began)
	ended(t.Run(ctx))
	return allowed
}

const (
	// resetAfter keeps an injected reset apart from the acceptance. Together they would pass for a refusal.
	resetAfter = 20 * time.Millisecond
	// delayedBytes bounds what a drill holds back of one pod connection.
	delayedBytes = 256 << 10
)

// podFault is what a drill does to a call; nil is nothing.
func (g *Ingress) podFault(c *call) *fault.AtPod {
	if g.deps.PodFault == nil {
		return nil
	}
	return g.deps.PodFault(c.Cluster, c.Port.Service)
}

// drilledExchange returns x with the fault that a drill has for the request, if any.
func (g *Ingress) drilledExchange(x httpproxy.Exchange, c *call, request *httpproxy.Head) httpproxy.Exchange {
	switch f := g.podFault(c); {
	case f == nil:
		return x
	case f.Kind == federation.FaultError:
		return httpproxy.Failing(x, request, "the drill "+f.Drill+" has injected this error; no pod has seen the request")
	case f.Kind == federation.FaultHang:
		return httpproxy.Hanging(x, f.Over)
	default:
		return httpproxy.Delayed(x, f.Wait())
	}
}

// open returns what a TCP connection is relayed to, with the fault that a drill has for it, and the socket to its pod.
// A connection that the drill fails has no socket: MySQL blocks a host whose connections end before a login.
func (g *Ingress) open(ctx context.Context, c *call, served table.Served) (local tunnel.Local, pod *socket.Conn, reason tunnel.Reason) {
	f := g.podFault(c)
	if f != nil && f.Kind != federation.FaultDelay {
		if c.pod == "" && len(served.Endpoints) == 0 {
			return nil, nil, tunnel.NoEndpoint
		}
		return failingPod(f), nil, allowed
	}
	pod, reason = g.reach(ctx, c, served)
	if reason != allowed {
		return nil, nil, reason
	}
	local = g.stamped(pod, c, served.HTTP)
	if f != nil {
		pod.Delay(f.Wait, delayedBytes)
		if direct, ok := local.(podSocket); ok {
			local = struct{ podSocket }{direct} // a stream would read a socket that it recognizes past the delay
		}
	}
	return local, pod, allowed
}

// podSocket is a connection to a pod, with or without a tunnel.Filter.
type podSocket interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
	SetLinger(seconds int) error
}

// admitProbe is the rest of admitStream for a drill's probe that no pod may see. It is taken if a client would be sent
// to a pod, and then meets the drill's fault as that client would.
func (g *Ingress) admitProbe(in *tunnel.Incoming, c *call, served table.Served) (rest func(), reason tunnel.Reason) {
	if len(served.Endpoints) == 0 {
		return nil, tunnel.NoEndpoint
	}
	if err := in.Accept(0); err != nil {
		return nil, allowed
	}
	pod := &silentPod{end: time.After(0), closed: make(chan struct{})}
	if f := g.podFault(c); f != nil && f.Kind == federation.FaultDelay {
		pod.end = time.After(f.Wait())
	} else if f != nil {
		pod = failingPod(f)
	}
	return func() { _, _ = in.Relay(pod) }, allowed
}

// failingPod is the pod of a fault Error or Hang.
func failingPod(f *fault.AtPod) *silentPod {
	silent := &silentPod{over: f.Over, closed: make(chan struct{})}
	if f.Kind == federation.FaultError {
		silent.reset = time.After(resetAfter)
	}
	return silent
}

// newUDPFlows doubles the egress's limits: several gateways call, and each ends its own idle flows first.
func newUDPFlows(g *Ingress) *udp.Table[*tunnel.Incoming] {
	cfg := udp.DefaultConfig()
	cfg.MaxFlows, cfg.Idle, cfg.AnsweredIdle = 2*cfg.MaxFlows, 2*cfg.Idle, 2*cfg.AnsweredIdle
	cfg.CrowdedIdle *= 2
	return udp.NewTable[*tunnel.Incoming](cfg, telemetry.Ingress, func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.draining
	})
}
