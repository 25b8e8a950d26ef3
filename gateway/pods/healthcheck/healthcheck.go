// Package healthcheck asks one endpoint whether it is healthy, over HTTP, gRPC, plain TCP or a database's own protocol.
//
// It owns the request and what counts as a pass. It leaves to picker and to drills when to ask, and what follows.
// Any goroutine may call it.
//
// Invariants:
//  1. A check connects only to the address that it is given. No proxy, redirect or name leads elsewhere.
//  2. It reads a bounded amount, and no error repeats what the endpoint has sent: errors are shown in a status.
//  3. It ends each exchange as the server expects, so that no server takes it for an attack.
package healthcheck

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

const (
	// maxTimeout bounds the wait for an answer, which is otherwise the check's interval.
	maxTimeout = 10 * time.Second
	// maxHeader and maxBody bound what is read of an answer. The rest of a longer HTTP body is ignored.
	maxHeader, maxBody = 32 << 10, 16 << 10
	userAgent          = "causeway-health-check"
	maxRedirects       = 10
)

var (
	errRedirects       = errors.New("too many redirects")
	errReplica         = errors.New("its role is still replica")
	errNoHealthService = errors.New("the server lacks the service grpc.health.v1.Health")
)

// Run checks the endpoint at "ip:port" as served.Check asks. It returns nil for a pass. An error of the system
// is a syscall.Errno.
func Run(ctx context.Context, served table.Served, address string) error {
	timeout := min(served.Check.Interval, maxTimeout)
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := run(ctx, served, address)
	if err != nil && !time.Now().Before(deadline) {
		return TimeoutError(timeout)
	}
	return err
}

// TimeoutError is a check that has got no answer within that time.
type TimeoutError time.Duration

func (e TimeoutError) Error() string { return "no answer within " + time.Duration(e).String() }

func run(ctx context.Context, served table.Served, address string) error {
	if _, err := netip.ParseAddrPort(address); err != nil {
		return err
	}
	if served.Check.Protocol == federation.CheckMySQL {
		return awaitMySQL(ctx, served, address)
	}
	return ask(ctx, func() (net.Conn, error) { return Dial(ctx, served, served.Check, address, 0) }, hostOf(served.Port.Service), served.Check)
}

// Dial connects to the endpoint at "ip:port" or to the check's port of its pod, within timeout unless that is 0. The connection ends with ctx.
func Dial(ctx context.Context, served table.Served, check federation.HealthCheck, address string, timeout time.Duration) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	if check.PodPort != 0 {
		to = netip.AddrPortFrom(to.Addr(), check.PodPort)
	}
	conn, err := (&net.Dialer{Timeout: timeout}).DialTCP(ctx, "tcp", netip.AddrPort{}, to)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if served.ProxyProtocol && check.PodPort == 0 {
		_, err = conn.Write(socket.ProxyHeader(netip.AddrPort{}, conn.RemoteAddr()))
	}
	return conn, err
}

// hostOf is the name that callers use, for servers that have several.
func hostOf(s federation.ServiceName) string {
	return fmt.Sprintf("%s.%s.svc.clusterset.local", s.Name, s.Namespace)
}

func ask(ctx context.Context, connect dialer, host string, check federation.HealthCheck) error {
	if check.Protocol == federation.CheckHTTP || check.Protocol == federation.CheckHTTPS {
		return askHTTP(ctx, connect, host, check)
	}
	conn, err := connect()
	if err != nil {
		return plain(err, "no connection")
	}
	defer func() { _ = conn.Close() }()
	switch check.Protocol {
	case federation.CheckGRPC:
		return askGRPC(ctx, once(conn), host, check)
	case federation.CheckPostgreSQL:
		return askPostgreSQL(conn)
	case federation.CheckMySQL:
		return askMySQL(ctx, conn)
	case federation.CheckRedis:
		return askRedis(conn, check.Primary)
	default:
		return askTCP(conn, check)
	}
}

// dialer gives a client its connection.
type dialer func() (net.Conn, error)

// once hands conn out one time, whatever address the client wants.
func once(conn net.Conn) dialer {
	var taken atomic.Bool
	return func() (net.Conn, error) {
		if taken.Swap(true) {
			return nil, net.ErrClosed
		}
		return conn, nil
	}
}

func askHTTP(ctx context.Context, dial dialer, host string, check federation.HealthCheck) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.ToLower(string(check.Protocol))+"://"+host+check.Path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("User-Agent", userAgent)
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return dial() },
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // as the kubelet: no root is known, and nothing secret is sent
		ForceAttemptHTTP2: true, DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxHeader,
	}
	// As the kubelet's probe, it follows a redirect within the pod, and takes one that leads elsewhere for a pass.
	client := http.Client{Transport: transport, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if next.URL.Hostname() != host || next.URL.Scheme != request.URL.Scheme {
			return http.ErrUseLastResponse
		}
		if len(via) >= maxRedirects {
			return errRedirects
		}
		return nil
	}}
	response, err := client.Do(request)
	if errors.Is(err, errRedirects) {
		return errRedirects
	}
	if err != nil {
		return plain(err, "no valid "+string(check.Protocol)+" response")
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBody)) // of a failure too, or the server would log a broken pipe
	switch {
	case response.StatusCode < http.StatusOK || response.StatusCode >= http.StatusBadRequest:
		return fmt.Errorf("status %d", response.StatusCode)
	case err != nil:
		return plain(err, "an incomplete response")
	case check.Primary && saysReplica(body):
		return errReplica
	}
	return nil
}

// saysReplica reads the role in Patroni's answer. Its /primary answers 200 as soon as it holds the leader's lock, which is
// before PostgreSQL takes writes.
func saysReplica(body []byte) bool {
	var status struct {
		Role string `json:"role"`
	}
	return json.Unmarshal(body, &status) == nil && status.Role == "replica"
}

func askGRPC(ctx context.Context, dial dialer, host string, check federation.HealthCheck) error {
	client, err := grpc.NewClient("passthrough:///"+host,
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return dial() }), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUserAgent(userAgent), grpc.WithDisableRetry(),
		grpc.WithMaxHeaderListSize(maxHeader), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxBody)))
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	answer, err := grpc_health_v1.NewHealthClient(client).Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: check.Service})
	switch code := status.Code(err); {
	case code == codes.Unimplemented:
		return errNoHealthService
	case code == codes.NotFound:
		return fmt.Errorf("the server does not know the name in %s-service", check.Name())
	case err != nil:
		return fmt.Errorf("gRPC status %s", code)
	case answer.GetStatus() != grpc_health_v1.HealthCheckResponse_SERVING:
		return errors.New(answer.GetStatus().String())
	}
	return nil
}

// plain is the system's error behind err, or else the summary.
func plain(err error, summary string) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return errors.New(summary)
}
