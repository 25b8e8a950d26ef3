package egress

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/internal/upstream"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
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
