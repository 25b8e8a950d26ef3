package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// probeEnd bounds how long an endpoint may take to end a connection that brings nothing.
const probeEnd = 2 * time.Second

// Probe opens a connection as a client of sp does, the same way and with the same
// patience. It says who took it and how many were tried, and gives the function that ends
// it without a byte, which may wait for the endpoint; nil after an error. The connection is
// counted as an attempt, and not as a client's. Unless the port promises HTTP it ends at the exporter's
// gateway: a database may block a host whose connections say nothing.
func (e *Egress) Probe(ctx context.Context, sp federation.ServicePort) (c federation.ClusterName, attempts int, end func(), err error) {
	if sp.Protocol != "" {
		return "", 0, nil, fmt.Errorf("%s cannot be probed: choose a TCP port", sp)
	}
	table := e.deps.Table()
	route, ok := table.Routes[sp]
	if !ok {
		return "", 0, nil, upstream.ErrNoRoute
	}
	var rec telemetry.Access
	up, err := (&upstream.Search{Connector: e.connector, Table: table, Route: route, Record: &rec, GatewayOnly: !federation.IsHTTP(route.AppProtocol)}).Connect(ctx)
	if err != nil {
		return "", rec.Attempts, nil, err
	}
	return rec.Cluster, rec.Attempts, func() { leave(up) }, nil
}

// leave ends a connection politely, so that its tunnel can be used again.
func leave(up upstream.Conn) {
	defer up.Attempt.Ended(resilience.NoFailure)
	if up.Endpoint != nil {
		_ = up.Endpoint.Close()
	}
	if up.Stream == nil {
		return
	}
	late := time.AfterFunc(probeEnd, up.Stream.Abort)
	defer late.Stop()
	_, _ = up.Stream.Relay(nobody{}) // whatever the endpoint has to say
}

// nobody is a client that has nothing to say and does not listen.
type nobody struct{}

func (nobody) Read([]byte) (int, error)    { return 0, io.EOF }
func (nobody) Write(p []byte) (int, error) { return len(p), nil }
func (nobody) CloseWrite() error           { return nil }
func (nobody) Close() error                { return nil }

var errNoAnswer = errors.New("no complete answer")

// ProbeRequest is Probe up to a pod's answer. It gives up when ctx ends, as a client does, and its outcome counts
// for or against a cluster like a client's.
//
// On an HTTP port it sends a request that asks nothing. On any other it sends no byte and closes its sending side,
// and the exporter's gateway answers in the place of a pod.
func (e *Egress) ProbeRequest(ctx context.Context, sp federation.ServicePort) (c federation.ClusterName, attempts int, err error) {
	tbl := e.deps.Table()
	route, ok := tbl.Routes[sp]
	var rec telemetry.Access
	switch {
	case !ok || sp.Protocol != "":
		err = upstream.ErrNoRoute
	case federation.IsHTTP(route.AppProtocol):
		err = probeError(ctx, e.sessions.Probe(ctx, &route, &rec))
	default:
		err = probeTCP(ctx, &upstream.Search{Connector: e.connector, Table: tbl, Route: route, Record: &rec, Kind: upstream.ProbeKind, GatewayOnly: true})
	}
	return rec.Cluster, rec.Attempts, err
}

// probeError says what is wrong with the answer to a probe.
func probeError(ctx context.Context, sent httpproxy.Summary) error {
	switch {
	case sent.Own != nil:
		return sent.Own
	case !sent.Complete:
		return cmp.Or(context.Cause(ctx), errNoAnswer)
	case sent.Failed():
		return fmt.Errorf("status %d, grpc-status %q", sent.Status, sent.GRPCStatus)
	}
	return nil
}

func probeTCP(ctx context.Context, search *upstream.Search) error {
	up, err := search.Connect(ctx)
	if err != nil {
		return err
	}
	defer up.Attempt.Ended(resilience.Nobodys) // unless it is judged below
	switch err = awaitReaction(ctx, up); {
	case err == nil:
		up.Attempt.Tell(degraded.Served)
	case ctx.Err() != nil:
		up.Attempt.Tell(degraded.Abandoned)
	case !forward.CutOff(up.Stream):
		up.Attempt.Tell(degraded.Failed)
	}
	return err
}

// awaitReaction closes the sending side of a new connection, waits for the pod's first byte or its end, and ends the connection.
func awaitReaction(ctx context.Context, up upstream.Conn) (err error) {
	var conn interface {
		net.Conn
		CloseWrite() error
	} = up.Endpoint
	if up.Stream != nil {
		if conn, err = up.Stream.Conn(); err != nil {
			return err
		}
		defer context.AfterFunc(ctx, up.Stream.Abort)()
	} else if up.Endpoint != nil {
		defer context.AfterFunc(ctx, func() { _ = up.Endpoint.Close() })()
	} else {
		return nil // it has ended at this gateway
	}
	defer func() { _ = conn.Close() }()
	_ = conn.CloseWrite() // the read tells of a connection that has ended
	if _, err = conn.Read(make([]byte, 1)); errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
