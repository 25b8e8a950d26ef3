package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/forward"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

var errNoAnswer = errors.New("no complete answer")

// probeKind tells probes from clients' calls.
var probeKind = kindOf(netip.Addr{})

// ProbeRequest is Probe up to a pod's answer. It gives up when ctx ends, as a client does, and its outcome counts
// for or against a cluster like a client's.
//
// On an HTTP port it sends a request that asks nothing. On any other it sends no byte and closes its sending side,
// and the pod's greeting or its close is the answer.
func (e *Egress) ProbeRequest(ctx context.Context, sp federation.ServicePort) (c federation.ClusterName, attempts int, err error) {
	tbl := e.deps.Table()
	route, ok := tbl.Routes[sp]
	var rec telemetry.Access
	switch {
	case !ok || sp.Protocol != "":
		err = errNoRoute
	case federation.IsHTTP(route.AppProtocol):
		err = e.probeHTTP(ctx, route, &rec)
	default:
		err = e.probeTCP(ctx, tbl, route, &rec)
	}
	return rec.Cluster, rec.Attempts, err
}

func (e *Egress) probeHTTP(ctx context.Context, route table.Route, rec *telemetry.Access) error {
	sp := route.Port
	req := httpproxy.NewProbe(route.AppProtocol, sp.Service.Name+"."+sp.Service.Namespace+".svc.clusterset.local")
	s := &session{e: e, port: sp, service: sp.String(), h2: req.Head.HTTP2(), quiet: func() time.Duration { return 0 }, usual: new(sizes)}
	s.kind, s.requests, s.calls = probeKind, e.front.unreported.Requests().Service(sp), e.front.unreported.Calls()
	s.life, s.cut = context.WithCancel(context.WithoutCancel(ctx))
	defer s.close()
	sent := httpproxy.ServeProbe(ctx, req, s.handle)
	switch s.tell(rec); {
	case sent.Own != nil:
		return sent.Own
	case !sent.Complete:
		return cmp.Or(context.Cause(ctx), errNoAnswer)
	case sent.Failed():
		return fmt.Errorf("status %d, grpc-status %q", sent.Status, sent.GRPCStatus)
	}
	return nil
}

func (e *Egress) probeTCP(ctx context.Context, tbl *table.Table, route table.Route, rec *telemetry.Access) error {
	up, err := e.connect(ctx, &search{egress: e, table: tbl, route: route, rec: rec, kind: probeKind})
	if err != nil {
		return err
	}
	defer up.attempt.Ended(resilience.Nobodys) // unless it is judged below
	switch err = up.awaitReaction(ctx); {
	case err == nil:
		up.attempt.Tell(degraded.Served)
	case ctx.Err() != nil:
		up.attempt.Tell(degraded.Abandoned)
	case !forward.CutOff(up.stream):
		up.attempt.Tell(degraded.Failed)
	}
	return err
}

// awaitReaction closes the sending side of a new connection, waits for the pod's first byte or its end, and ends the connection.
func (up upstream) awaitReaction(ctx context.Context) (err error) {
	var conn interface {
		net.Conn
		CloseWrite() error
	} = up.endpoint
	if up.stream != nil {
		if conn, err = up.stream.Conn(); err != nil {
			return err
		}
		defer context.AfterFunc(ctx, up.stream.Abort)()
	} else {
		defer context.AfterFunc(ctx, func() { _ = up.endpoint.Close() })()
	}
	defer func() { _ = conn.Close() }()
	_ = conn.CloseWrite() // the read tells of a connection that has ended
	if _, err = conn.Read(make([]byte, 1)); errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
