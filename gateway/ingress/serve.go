package ingress

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/gateway/internal/transit"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Serve answers a stream that a peer opens on a tunnel of either direction; id is
// whom the tunnel's certificate names.
func (g *Ingress) Serve(ctx context.Context, in *tunnel.Incoming, id identity.ID) {
	if rest := g.admitStream(ctx, in, id); rest != nil {
		rest()
	}
}

// admitStream answers OPEN, and returns what is left to do for a stream that is taken. It
// has returned before the long life of the stream begins, whose stack stays small so.
func (g *Ingress) admitStream(ctx context.Context, in *tunnel.Incoming, id identity.ID) (rest func()) {
	nack := func(r tunnel.Reason) {
		g.deps.Recorder.Refused(r.String())
		_ = in.Nack(r)
	}
	if target, ok := transit.Target(in.Request.Port); ok {
		if reason := g.serveTransit(ctx, in, id, target); reason != allowed {
			nack(reason)
		}
		return nil
	}
	c := call{id: id, via: in.Tunnel().Via(), port: in.Request.Port, pod: in.Request.Pod, client: in.Request.Client, gone: in.Done(), expired: in.Expired, budget: in.Request.Budget}
	c.caller = in.WatchCaller(g.onCaller)
	served, reason := g.begin(c)
	if reason != allowed {
		nack(reason)
		return nil
	}
	if c.port.Protocol == federation.UDP {
		return g.admitFlow(ctx, in, c, served)
	}
	if in.Request.HTTP.Version != 0 {
		g.serveRequest(ctx, in, c, served)
		g.end(c.port, c.id.Cluster)
		return nil
	}
	began := time.Now()
	endpoint, reason := g.reach(ctx, c, served)
	if reason != allowed {
		g.end(c.port, c.id.Cluster)
		nack(reason)
		return nil
	}
	if err := in.Accept(); err != nil {
		g.reaching.Give(c.port)
		tunnel.Reset(endpoint)
		g.end(c.port, c.id.Cluster)
		return nil
	}
	rec := new(g.recordStream(in, c, time.Since(began)))
	done := g.account(rec)
	local := g.drilledConn(g.stamped(endpoint, &c, in.Stream, in.Verbatim()), endpoint, &c)
	// Thousands of idle calls wait here: what is on the stack meanwhile decides whether that can
	// shrink to 4 KiB.
	return func() { done(in.Relay(local)); g.end(rec.Service, rec.Cluster) }
}

// record begins the account of a call that an endpoint has taken after connect.
func (g *Ingress) record(c call, connect time.Duration) telemetry.Access {
	g.deps.Recorder.Began(telemetry.Ingress)
	g.deps.Recorder.Ports().Take(c.port)
	g.reaching.Give(c.port) // only now: it is never counted less than once
	return telemetry.Access{Side: telemetry.Ingress, Service: c.port, Pod: c.pod, Cluster: c.id.Cluster, Client: c.client, Attempts: 1, Connect: connect, Outcome: "ok"}
}

// recordStream is record for a call that has come on a tunnel, whose gateway it names.
func (g *Ingress) recordStream(in *tunnel.Incoming, c call, connect time.Duration) telemetry.Access {
	rec := g.record(c, connect)
	if h, ok := in.Tunnel().Peer(); ok {
		rec.Gateway = h.Instance
	}
	return rec
}

// account returns what ends it, once the call has been carried.
//
//go:noinline
func (g *Ingress) account(rec *telemetry.Access) (done func(tunnel.Result, error)) {
	began := time.Now()
	return func(res tunnel.Result, err error) {
		g.ended(rec, time.Since(began), res, err)
		g.deps.Tracer.Connection(rec, nil)
	}
}

func (g *Ingress) ended(rec *telemetry.Access, took time.Duration, res tunnel.Result, err error) {
	ports := g.deps.Recorder.Ports()
	ports.Give(rec.Service)
	ports.Outcome(rec.Service, res.LocalFailed && rec.Pod == "")
	rec.Sent, rec.Received, rec.Duration, rec.Err = res.Received, res.Sent, rec.Connect+took, err
	if err != nil {
		rec.Outcome = "reset"
	}
	g.deps.Recorder.Ended(*rec)
}
