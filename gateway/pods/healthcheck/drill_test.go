package healthcheck_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/pods/healthcheck"
)

func TestADrillsCheckIsJudgedByStatusAndText(t *testing.T) {
	rpc, states, mux := grpc.NewServer(), health.NewServer(), http.NewServeMux()
	states.SetServingStatus("down", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	grpc_health_v1.RegisterHealthServer(rpc, states)
	mux.Handle("/grpc.health.v1.Health/", rpc)
	mux.Handle("/moved", http.RedirectHandler("/item", http.StatusFound))
	mux.HandleFunc("/item", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "secret"+strings.Repeat(" ", 1<<20)+"far")
	})
	server := httptest.NewUnstartedServer(mux)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	dial := func() (net.Conn, error) {
		return new(net.Dialer).DialContext(t.Context(), "tcp", server.Listener.Addr().String())
	}
	const passes = "<nil>"
	for check, want := range map[federation.DrillCheck]string{
		{}: passes,
		{Method: federation.MethodGet, Path: "/item", Status: 200, Contains: "secret"}: passes,
		{Method: federation.MethodHead, Path: "/item", Status: 200}:                    passes,
		{Method: federation.MethodGet, Path: "/none", Status: 404}:                     passes,
		{Method: federation.MethodGRPC}:                                                passes,
		{Method: federation.MethodGet, Path: "/item", Status: 200, Contains: "far"}:    "lacks the expected text",
		{Method: federation.MethodGet, Path: "/moved", Status: 200}:                    "status 302, want 200",
		{Method: federation.MethodGRPC, GRPCService: "down"}:                           "NOT_SERVING",
	} {
		for _, protocol := range []string{"http", "kubernetes.io/h2c", "grpc"} {
			got := fmt.Sprint(healthcheck.Drill(t.Context(), dial, protocol, federation.OrderedCheck{Port: served(federation.HealthCheck{}).Port, Request: check}))
			if !strings.Contains(got, want) || strings.Contains(got, "secret") {
				t.Errorf("%s on a port for %s: %s, want %s", check, protocol, got, want)
			}
		}
	}
}
