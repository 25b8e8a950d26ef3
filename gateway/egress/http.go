package egress

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/forward"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// front is what the clients that speak HTTP share.
type front struct {
	server httpproxy.Server
	pods   httpproxy.Pods
	// dedicated is the set of each dedicatedKey that has lately taken no request stream.
	dedicated sync.Map
	sizes     serviceSizes
	// unreported counts a drill's requests, which are no client's. Nobody reads it.
	unreported *telemetry.Recorder
}

func newFront(e *Egress) *front {
	f := &front{sizes: serviceSizes{seed: maphash.MakeSeed()}, unreported: telemetry.New(prometheus.NewRegistry(), e.deps.Log)}
	f.server.MaxHeader, f.server.HeaderTimeout, f.server.Go = e.cfg.MaxHeader, e.cfg.HeaderTimeout, e.workers.Go
	f.pods.Room, f.pods.Watch = e.deps.Room, e.deps.Pods
	return f
}

// farewell is how long clients that keep a connection have for one more request, whose answer tells them to come
// again elsewhere, and those that have just come for their first. Whoever ends an idle connection may meet a request
// on its way.
const farewell = 2 * time.Second

// stopHTTP ends idle connections after farewell, and the others after what is under way on them (HTTP/2 by
// GOAWAY, HTTP/1 by `Connection: close`).
func (e *Egress) stopHTTP(ctx context.Context) {
	e.Leave()
	for end := time.Now().Add(farewell); e.serves() && ctx.Err() == nil && time.Now().Before(end); {
		pause(ctx, farewell/100)
	}
	e.front.server.Shutdown()
}

// serves says whether there is any client.
func (e *Egress) serves() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.clients) > 0
}

// countedConn counts a client's bytes, as telemetry.Access has them.
type countedConn struct {
	*socket.Conn
	sent, received atomic.Int64
}

func (c *countedConn) Take(p []byte) (int, error) {
	n, err := c.Conn.Take(p)
	c.sent.Add(int64(n))
	return n, err
}

func (c *countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.received.Add(int64(n))
	return n, err
}

// serveHTTP routes each request of a client, of which head has been read. If the client goes on with
// something that needs a connection of its own, it returns what has been read of that; else nil, at the
// client's end.
func (e *Egress) serveHTTP(ctx context.Context, c *socket.Conn, head []byte, p httpproxy.Protocol, v *visit) (unread []byte) {
	s := e.newSession(ctx, v.port, c, p == httpproxy.HTTP2)
	defer s.close()
	defer e.flows(&flow{client: c, port: v.port, target: s.leads})()
	counted := &countedConn{Conn: c}
	unread = e.front.server.Serve(s.life, counted, head, p, s.handle)
	v.rec.Outcome, v.rec.Sent, v.rec.Received = "ok", int64(len(head)-len(unread))+counted.sent.Load(), counted.received.Load()
	if unread == nil {
		s.tell(&v.rec)
	}
	return unread
}

// requestTimeout is the cause with which a request ends at its deadline.
type requestTimeout struct {
	after time.Duration
	by    string
}

// Who has set a requestTimeout.
const (
	byPolicy = "the RoutingPolicy's http.timeout"
	byClient = "the call's grpc-timeout"
)

func (e requestTimeout) Error() string {
	return fmt.Sprintf("no response within %s (%s)", e.after, e.by)
}
func (e requestTimeout) Unwrap() error { return context.DeadlineExceeded }

// withDeadline bounds a request by its policy, and a gRPC call by the time that its client gives it.
func withDeadline(r *httpproxy.Request, policy time.Duration) (context.Context, context.CancelFunc) {
	timeout := requestTimeout{policy, byPolicy}
	if d := r.Head.GRPCTimeout(); d > 0 && (policy == 0 || d < policy) {
		timeout = requestTimeout{d, byClient}
	}
	if timeout.after == 0 {
		return r.Context(), func() {}
	}
	return context.WithTimeoutCause(r.Context(), timeout.after, timeout)
}

// proxyError is the response to a request that has got none, for err.
func proxyError(route table.Route, err error) *httpproxy.Error {
	if lost, ok := errors.AsType[*forward.LostError](err); ok {
		if denied(lost) {
			return forbiddenError(maybeSeen)
		}
		e := httpproxy.Lost(lost.Cause)
		e.Detail = lost.Error()
		return e
	}
	if denied(err) {
		return forbiddenError(unseen)
	}
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, errNoTarget) {
		return &httpproxy.Error{Status: http.StatusGatewayTimeout, Type: "http_response_timeout", Detail: err.Error()}
	}
	kind, why := unavailable(route, err)
	if last, ok := errors.AsType[*forward.ClusterError](err); ok {
		why += fmt.Sprintf(" (last tried: cluster %s)", last.Cluster)
	}
	return &httpproxy.Error{Status: http.StatusServiceUnavailable, Type: kind, Detail: why + "; " + unseen}
}

// What became of a request that has got no response.
const unseen, maybeSeen = "no pod has seen the request", "a pod may have seen the request"

// forbiddenError is the response to a caller that access rules refuse; fate says what became of the request.
func forbiddenError(fate string) *httpproxy.Error {
	return &httpproxy.Error{Status: http.StatusForbidden, Type: "http_request_denied", Detail: tunnel.ErrDenied.Error() + "; " + fate}
}

// unavailable says why no pod has taken a request: as a proxy error type, and in words.
func unavailable(route table.Route, err error) (kind, why string) {
	var reason tunnel.Reason
	if nack, ok := errors.AsType[*tunnel.NackError](err); ok {
		reason = nack.Reason
	}
	rule, forbidden := errors.AsType[*table.Forbidden](err)
	switch {
	case errors.Is(err, errNoRoute):
		return "destination_not_found", "the service is no longer imported"
	case route.Fence.On && (route.Fence.Active == "" || reason == tunnel.Refused || forbidden && (rule.Rule == table.RuleActive || rule.Rule == table.RuleLease)):
		return "destination_unavailable", "the service's active cluster is closed: a promotion is under way, or it has no lease"
	case forbidden, errors.Is(err, errNoTarget0) && len(route.Forbidden) > 0:
		return "http_request_denied", "a residency rule forbids the clusters that export the service"
	case reason == tunnel.Refused:
		return "http_request_denied", "the cluster does not export the service to this one"
	case errors.Is(err, errShed):
		return "connection_limit_reached", "no cluster has headroom for the service's priority class"
	case errors.Is(err, errNoRoom):
		return "connection_limit_reached", "this gateway is short of memory or file descriptors"
	case reason == tunnel.Overloaded, reason == tunnel.Full, errors.Is(err, resilience.ErrFull), errors.Is(err, resilience.ErrBudget):
		return "connection_limit_reached", "the service is at a limit of its connections, requests or retries"
	case reason == tunnel.NoEndpoint, errors.Is(err, endpoint.ErrNone), errors.Is(err, errNoTarget0):
		return "destination_unavailable", "the service has no ready pod that accepts connections"
	case errors.Is(err, errSilence), errors.Is(err, errBudget), reason == tunnel.Expired:
		return "connection_timeout", "no cluster has accepted the request in time"
	}
	if last, ok := errors.AsType[*forward.ClusterError](err); ok {
		err = last.Cause
	}
	return "destination_unavailable", "no cluster can be reached: " + err.Error()
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
