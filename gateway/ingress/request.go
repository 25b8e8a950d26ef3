package ingress

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/internal/stopwatch"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// serveRequest is the rest of admitStream for a stream that carries one HTTP request. It returns when the
// stream has ended, or the reason to refuse it.
func (g *Ingress) serveRequest(ctx context.Context, in *tunnel.Incoming, c *call, served table.Served) tunnel.Reason {
	began, queued := time.Now(), in.Age()
	stamp := g.deps.Table().Access[c.Port.Service].CallerHeader() // the rules go with their export, before its streams do
	x, reason := g.pickPod(ctx, &in.Request.HTTP, c, served)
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

// pickPod is reach for a request.
func (g *Ingress) pickPod(ctx context.Context, request *tunnel.HTTPRequest, c *call, served table.Served) (*httpproxy.PodExchange, tunnel.Reason) {
	if served.ProxyProtocol {
		return nil, tunnel.Dedicated
	}
	began := stopwatch.Start()
	x, err := g.pods.Open(ctx, c.Port, httpproxy.NewWant(request, served, c.request(), g.wait(ctx, c)))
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
