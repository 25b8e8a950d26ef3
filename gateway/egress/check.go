package egress

import (
	"context"
	"errors"
	"net"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/healthcheck"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
)

// Check sends a drill's check to one cluster, on a client's path but without a caller's identity. It returns nil for a pass.
// If a rule refuses it, sent is false, and the error names the kind of rule.
func (e *Egress) Check(ctx context.Context, cluster federation.ClusterName, check federation.OrderedCheck) (sent bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first, err := e.dialCluster(ctx, check.Port, cluster)
	switch _, forbidden := errors.AsType[*table.Forbidden](err); {
	case upstream.Denied(err):
		return false, errors.New("access rules refuse a call without a caller")
	case forbidden, upstream.NackReason(err) == tunnel.Refused:
		return false, errors.New("a residency rule or a fence forbids the call")
	case err != nil:
		return true, errors.New("no pod accepts a connection")
	}
	unused := make(chan net.Conn, 1) // the client takes it on a goroutine of its own
	unused <- first
	return true, healthcheck.Drill(ctx, func() (net.Conn, error) {
		select {
		case conn := <-unused:
			return conn, nil
		default:
			return e.dialCluster(ctx, check.Port, cluster)
		}
	}, e.deps.Table().Routes[check.Port].AppProtocol, check)
}

// dialCluster returns a connection to a pod, which ends with ctx.
func (e *Egress) dialCluster(ctx context.Context, port federation.ServicePort, cluster federation.ClusterName) (net.Conn, error) {
	t := e.deps.Table()
	up, err := (&upstream.Search{Connector: e.connector, Table: t, Route: t.Routes[port], Record: new(telemetry.Access)}).Dial(ctx, cluster)
	if err != nil {
		return nil, err
	}
	if up.Stream == nil {
		context.AfterFunc(ctx, func() { _ = up.Endpoint.Close() })
		return up.Endpoint, nil
	}
	conn, err := up.Stream.Conn()
	if err != nil {
		up.Stream.Abort()
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return conn, nil
}
