package healthcheck_test

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/healthcheck"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

func served(check federation.HealthCheck) table.Served {
	if check.Interval == 0 {
		check.Interval = time.Minute
	}
	return table.Served{Port: federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}, Check: check}
}

// expect checks an endpoint; an empty want is a pass.
func expect(t *testing.T, s table.Served, at net.Addr, want string) {
	t.Helper()
	got := ""
	if err := healthcheck.Run(t.Context(), s, at.String()); err != nil {
		got = err.Error()
	}
	if got != want {
		t.Errorf("%s: got %q, want %q", s.Check, got, want)
	}
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func pod(t *testing.T, elsewhere string) *httptest.Server {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.RequestURI {
		case "/up?deep=1":
			if r.Host != "checkout.shop.svc.clusterset.local" {
				w.WriteHeader(http.StatusMisdirectedRequest)
			}
		case "/moved":
			http.Redirect(w, r, elsewhere, http.StatusFound)
		case "/to?/up?deep=1", "/to?/ill":
			http.Redirect(w, r, r.URL.RawQuery, http.StatusMovedPermanently)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/hang":
			<-r.Context().Done()
		case "/endless":
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		case "/headers":
			w.Header().Set("Large", strings.Repeat("x", 64<<10))
		default:
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	t.Cleanup(s.Close)
	return s
}

func TestHTTPAndHTTPSChecksPassAsTheKubeletsDoAndGoNowhereElse(t *testing.T) {
	var strayed atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { strayed.Add(1) }))
	defer other.Close()
	t.Setenv("HTTP_PROXY", other.URL)
	t.Setenv("HTTPS_PROXY", other.URL)
	plain, secure := pod(t, other.URL), pod(t, other.URL)
	plain.Start()
	secure.EnableHTTP2 = true
	secure.StartTLS()
	for protocol, at := range map[federation.CheckProtocol]net.Addr{federation.CheckHTTP: plain.Listener.Addr(), federation.CheckHTTPS: secure.Listener.Addr()} {
		for path, want := range map[string]string{
			"/up?deep=1": "", "/endless": "", "/ill": "status 500", "//" + other.Listener.Addr().String(): "status 500",
			"/moved": "", "/to?/up?deep=1": "", "/to?/ill": "status 500", "/loop": "too many redirects", "/headers": "no valid " + string(protocol) + " response",
		} {
			expect(t, served(federation.HealthCheck{Protocol: protocol, Path: path}), at, want)
		}
		expect(t, served(federation.HealthCheck{Protocol: protocol, Path: "/hang", Interval: 50 * time.Millisecond}), at, "no answer within 50ms")
	}
	expect(t, served(federation.HealthCheck{Protocol: federation.CheckHTTPS, Path: "/"}), plain.Listener.Addr(), "no valid HTTPS response")
	plain.Close()
	expect(t, served(federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/"}), plain.Listener.Addr(), "connection refused")
	if strayed.Load() > 0 {
		t.Errorf("%d requests went to another server", strayed.Load())
	}
}

func TestGRPCCheckPassesOnlyWhileTheServiceIsServing(t *testing.T) {
	states := health.NewServer()
	states.SetServingStatus("cart", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	with, without := grpc.NewServer(), grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(with, states)
	a, b, silent := listen(t), listen(t), listen(t)
	go with.Serve(a)
	defer with.Stop()
	go without.Serve(b)
	defer without.Stop()
	for service, want := range map[string]string{"": "", "cart": "NOT_SERVING", "till": "the server does not know the name in health-check-service"} {
		expect(t, served(federation.HealthCheck{Protocol: federation.CheckGRPC, Service: service}), a.Addr(), want)
	}
	expect(t, served(federation.HealthCheck{Protocol: federation.CheckGRPC}), b.Addr(), "the server lacks the service grpc.health.v1.Health")
	expect(t, served(federation.HealthCheck{Protocol: federation.CheckGRPC, Interval: 50 * time.Millisecond}), silent.Addr(), "no answer within 50ms")
}

// proxied is a listener that drops connections without a PROXY header.
type proxied struct{ net.Listener }

func (l proxied) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		want := socket.ProxyHeader(netip.AddrPort{}, c.LocalAddr())
		got := make([]byte, len(want))
		if io.ReadFull(c, got); string(got) != string(want) {
			c.Close()
		}
	}
	return c, err
}

func TestAnEndpointThatWantsThePROXYProtocolGetsAHeader(t *testing.T) {
	server := pod(t, "")
	server.Listener = proxied{server.Listener}
	server.Start()
	s := served(federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/up?deep=1"})
	s.ProxyProtocol = true
	expect(t, s, server.Listener.Addr(), "")
}

func TestAPrimaryCheckWaitsUntilPatronisLeaderTakesWrites(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{`{"state": "running", "role": "replica"}`: "its role is still replica", `{"role": "primary"}`: "", "replica": ""} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) }))
		t.Cleanup(s.Close)
		check := federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/primary"}
		expect(t, served(check), s.Listener.Addr(), "")
		check.Primary = true
		expect(t, served(check), s.Listener.Addr(), want)
	}
}
