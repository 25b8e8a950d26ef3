package upstream

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/proxy/udp"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Conn leads to the target that has taken a client. One of its first four fields is set, except after Search.GatewayOnly.
type Conn struct {
	// Stream leads to another cluster.
	Stream *tunnel.Stream
	// Endpoint, UDP and Pooled lead to a pod of this cluster: for a connection, a flow and a request.
	Endpoint *socket.Conn
	UDP      *udp.Pod
	Pooled   *httpproxy.PodExchange
	// Via is the cluster that relays Stream; empty is none.
	Via federation.ClusterName
	// EarlySent is how many of the client's early bytes have been sent.
	EarlySent int
	// Attempt has been accepted, unless the Conn is pending. The caller ends it.
	Attempt *resilience.Attempt

	path *tunnel.Path // of Stream
	// held is how long the attempt has waited for a busy peer before it was sent.
	held time.Duration
	// Of a stream whose OPEN has no answer yet. lag is the part of timeout that allows for busy gateways.
	timeout, lag time.Duration
	search       *Search
}

// Pending says that the Conn was returned before the answer to its OPEN. The caller calls Await, and
// reports the result to Attempt.
func (up *Conn) Pending() bool { return up.timeout > 0 }

// Reused is the Conn for a further request, which has not shared the first one's wait.
func (up *Conn) Reused() Conn {
	again := *up
	again.held = 0
	return again
}

// Await waits for the answer to a pending Conn's OPEN; nil is an acceptance.
func (up *Conn) Await(ctx context.Context) error {
	_, err := up.answer(ctx, nil)
	return err
}

// DeadCheck returns a function that tells whether the endpoint has stopped acknowledging data. It is nil for a
// stream, which its tunnel watches.
func (up *Conn) DeadCheck() func(now time.Duration) bool {
	endpoint := up.Endpoint
	if endpoint == nil {
		return nil
	}
	var acks tunnel.Acks
	return func(now time.Duration) bool { return acks.Dead(endpoint, now) }
}

// ReportUndelivered tells the gateway that has picked a TCP connection's pod that the client had gone when the answer began.
func (up *Conn) ReportUndelivered() {
	if up.Stream != nil {
		up.Stream.ReportUndelivered()
		return
	}
	up.Endpoint.ReportUndelivered()
}
