package egress

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/proxy/udp"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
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

	first := upstream.QueuedEarly(f.Early, f.More(), e.cfg.MaxEarly)
	up, err := u.search(f.Context(), to, first, v)
	if err != nil {
		if v.rec.Outcome, v.rec.Err = "unreachable", err; upstream.Denied(err) {
			v.rec.Outcome = "denied"
		}
		f.Discard(first.Data)
		return
	}
	v.rec.Connect, v.rec.Outcome = time.Since(v.began), "ok"
	calls := e.deps.Recorder.Calls().Port(v.port)
	calls.Count(false)
	calls.Waited(v.rec.Connect)

	up.Attempt.Tell(degraded.Served) // a flow need not get an answer; a refusal corrects this
	send, pace := key.port.Sender(key.client), e.pace(to.Port)
	res, err := u.carry(f, up, v, udp.Relay{Early: first.Data, EarlySent: up.EarlySent, Deliver: func(datagram []byte) error {
		defer pace(bulk.DatagramCost + len(datagram))
		return send(datagram)
	}})
	v.rec.Sent, v.rec.Received, v.rec.Err = res.Sent, res.Received, err
	verdict := blameEnd(err, res.Received)
	if err != nil {
		v.rec.Outcome = "reset"
	}
	if errors.Is(err, udp.ErrRefused) && res.Received == 0 {
		verdict = resilience.Services
	}
	up.Attempt.Ended(verdict)
}

// search is that of a TCP client, for no longer than a datagram may wait.
func (u *udpPorts) search(flow context.Context, to destination, first *upstream.Early, v *visit) (upstream.Conn, error) {
	e, table := u.e, u.e.deps.Table()
	route, ok := to.Route(table)
	if !ok {
		return upstream.Conn{}, upstream.ErrNoRoute
	}
	if !e.deps.Room.Start(admission.Call{Port: to.Port, Priority: route.Priority, Timeout: u.cfg.MaxDelay}) {
		e.deps.Recorder.ShedForCPU(to.Port, "")
		v.failedBy = upstream.SourceOf(upstream.ErrNoCPU)
		v.observe(table, callstats.Failure)
		return upstream.Conn{}, upstream.ErrNoCPU
	}
	ctx, cancel := context.WithTimeoutCause(flow, max(u.cfg.MaxDelay, e.cfg.AttemptMin), upstream.ErrConnectBudget)
	defer cancel()
	search := v.search(table, route)
	search.Early = first
	up, err := v.connect(ctx, search)
	if err == nil {
		v.observe(table, callstats.Success)
	} else if upstream.Denied(err) {
		v.observe(table, callstats.Denied)
	} else if flow.Err() == nil {
		v.observe(table, callstats.Failure)
		e.deps.Recorder.Calls().Port(v.port).Count(true)
		search.CountForbidden(err)
		search.CountShed()
	}
	return up, err
}

// carry completes a relay with the link that has accepted, and runs it.
func (u *udpPorts) carry(f *udp.Flow, up upstream.Conn, v *visit, relay udp.Relay) (udp.Result, error) {
	e, cluster := u.e, v.rec.Cluster
	if up.UDP != nil {
		relay.Link = up.UDP
		e.deps.Recorder.Ports().Take(v.port)
		defer e.deps.Recorder.Ports().Give(v.port)
	} else {
		stream, err := udp.NewStream(up.Stream)
		if err != nil {
			return udp.Result{}, err
		}
		relay.Link = stream
	}
	ctx, stop := context.WithCancelCause(f.Context())
	move := func() { stop(nil) }
	defer move()
	held := new(v.grantFor(&up, inflight.RevokeFunc(stop)))
	relay.Check = func() error {
		if err := e.deps.Calls.Check(held); err != nil || up.UDP == nil {
			return err
		}
		return up.UDP.Check(e.deps.Table().Served[v.port])
	}
	if err := e.deps.Calls.Hold(held); err != nil {
		relay.Link.Close()
		return udp.Result{}, err
	}
	defer held.Release()
	placement := &inflight.Placement{Place: inflight.Place{Port: v.port, Cluster: cluster, Pod: v.pod}, Conn: movableFlow{f, move}}
	e.closer.Add(placement)
	defer placement.Remove()
	return f.Carry(ctx, relay)
}

// movableFlow is an inflight.Evictable: an evicted flow searches again.
type movableFlow struct {
	*udp.Flow
	move func()
}

func (f movableFlow) Evict() { f.move() }

// blameEnd says whose fault the end of an accepted flow is. One that has got an
// answer was served, however it ended.
func blameEnd(err error, received int64) resilience.Verdict {
	switch {
	case err == nil || received > 0:
		return resilience.NoFailure
	case errors.Is(err, tunnel.ErrReset):
		return resilience.Services
	default:
		return resilience.Nobodys
	}
}
