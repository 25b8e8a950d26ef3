package egress

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/udp"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// searchEvery is the least time between two searches of one flow. Without it a client whose
// datagrams nobody takes would start a search with each of them.
const searchEvery = 200 * time.Millisecond

// serve finds a target for a flow, and another one whenever datagrams wait and it has none.
func (u *udpPorts) serve(f *udp.Flow, key flowKey) {
	for {
		began := time.Now()
		u.visit(f, key)
		pause := time.NewTimer(searchEvery - time.Since(began))
		select {
		case <-pause.C:
		case <-f.Context().Done():
			pause.Stop()
		}
		if f.EndIfEmpty() {
			return
		}
	}
}

// visit is one search and, if it succeeds, the life of its link. It counts as one connection.
func (u *udpPorts) visit(f *udp.Flow, key flowKey) {
	e, to := u.e, key.port.to
	v := &visit{e: e, port: to.Port, pod: to.Pod, began: time.Now(), gone: func() {}}
	v.rec = telemetry.Access{Side: telemetry.Egress, Service: to.Port, Pod: to.Pod.Name, Client: key.client.From}
	e.deps.Recorder.Began(telemetry.Egress)
	defer v.end()

	first := &early{queued: f.Early, more: f.More(), room: e.cfg.MaxEarly}
	up, err := u.search(f.Context(), to, first, v)
	if err != nil {
		if v.rec.Outcome, v.rec.Err = "unreachable", err; denied(err) {
			v.rec.Outcome = "denied"
		}
		f.Discard(first.buf)
		return
	}
	v.rec.Connect, v.rec.Outcome = time.Since(v.began), "ok"
	e.deps.Recorder.Calls().Taken(v.port, v.rec.Connect)

	up.attempt.Tell(degraded.Served) // a flow need not get an answer; a refusal corrects this
	res, err := u.carry(f, up, v, udp.Relay{Early: first.buf, EarlySent: up.earlySent, Deliver: key.port.Sender(key.client)})
	v.rec.Sent, v.rec.Received, v.rec.Err = res.Sent, res.Received, err
	verdict := blameEnd(err, false, res.Received)
	if err != nil {
		v.rec.Outcome = "reset"
	}
	if errors.Is(err, udp.ErrRefused) && res.Received == 0 {
		verdict = resilience.Services
	}
	up.attempt.Ended(verdict)
}

// search is that of a TCP client, for no longer than a datagram may wait.
func (u *udpPorts) search(flow context.Context, to destination, first *early, v *visit) (upstream, error) {
	e, table := u.e, u.e.deps.Table()
	route, ok := to.route(table)
	if !ok {
		return upstream{}, errNoRoute
	}
	ctx, cancel := context.WithTimeoutCause(flow, max(u.cfg.MaxDelay, e.cfg.AttemptMin), errBudget)
	defer cancel()
	v.caller = e.identify(table, &route, v.rec.Client)
	up, err := e.connect(ctx, &search{egress: e, table: table, route: route, first: first, rec: &v.rec, client: v.rec.Client, caller: v.caller, call: v.traceConnect()})
	if err == nil {
		v.observe(table, telemetry.Success)
	} else if denied(err) {
		v.observe(table, telemetry.Denied)
	} else if flow.Err() == nil {
		v.observe(table, telemetry.Failure)
		e.deps.Recorder.Calls().Failed(v.port)
		e.forbidden(route, err)
		if errors.Is(err, tunnel.ErrUDPUnsupported) || errors.Is(err, tunnel.ErrPodsUnsupported) {
			u.warnUnsupported(to, err)
		}
	}
	return up, err
}

// warnUnsupported logs a failure that only an upgrade of another cluster mends, once a second at most:
// a resolver would cause thousands.
func (u *udpPorts) warnUnsupported(to destination, err error) {
	second := int64(u.e.now()/time.Second) + 1
	if u.warned.Swap(second) != second {
		u.e.deps.Log.Warn("UDP port cannot be reached", "service", to.String(), "error", err)
	}
}

// carry completes a relay with the link that has accepted, and runs it.
func (u *udpPorts) carry(f *udp.Flow, up upstream, v *visit, relay udp.Relay) (udp.Result, error) {
	e, cluster := u.e, v.rec.Cluster
	if up.pod != nil {
		relay.Link = up.pod
		e.deps.Recorder.Ports().Take(v.port)
		defer e.deps.Recorder.Ports().Give(v.port)
	} else {
		stream, err := udp.NewStream(up.stream)
		if err != nil {
			return udp.Result{}, err
		}
		relay.Link = stream
	}
	relay.Check = func() error {
		if why := e.deps.Permits(v.port, cluster); why != nil {
			e.deps.Recorder.Forbidden(telemetry.Egress, why)
			return why
		}
		if up.pod != nil {
			return up.pod.Check(e.deps.Table().Served[v.port])
		}
		return nil
	}
	ctx, stop := context.WithCancelCause(f.Context())
	move := func() { stop(nil) }
	defer move()
	held := &grant{to: destination{v.port, v.pod}, client: v.rec.Client.Addr(), stream: up.stream, caller: v.caller, call: revokeFunc(func() { stop(tunnel.ErrDenied) })}
	if e.hold(held) == nil {
		relay.Link.Close()
		return udp.Result{}, tunnel.ErrDenied
	}
	defer e.release(held)
	defer e.carries(&carried{port: v.port, cluster: cluster, pinned: v.pod.Name != "", quiet: f.Quiet, cut: move})()
	return f.Carry(ctx, relay)
}

// dialUDP connects a flow to a pod of our own cluster.
func (e *Egress) dialUDP(s *search) (upstream, error) {
	r := endpoint.Request{Pod: s.route.Pod, Cluster: s.table.Self, Client: s.client.Addr()}
	served := s.table.Served[s.route.Port]
	pod, err := e.udp.pods.Dial(served, e.deps.Pods.Near(served, r), e.deps.Room, e.deps.Recorder.UDP(telemetry.Egress, s.route.Port))
	return upstream{pod: pod}, err
}
