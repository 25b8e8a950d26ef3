package gateway_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// Only the proxy knows the peer's name, and only the consumer dials.
func TestTunnelsTakeTheProxyAndItsRefusalIsReported(t *testing.T) {
	t.Parallel()
	const address = "gw.us-east.example.org:15443"
	ca := identitytest.NewCA(t, domain)
	east := start(t, ca, "us-east")
	var admits atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !admits.Load() || r.Host != address {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if near, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
			new(cable).join(near, east.address)
		}
	}))
	t.Cleanup(server.Close)
	proxy, err := hostdial.ProxyFromEnv(func(name string) string { return map[string]string{"CAUSEWAY_PROXY": server.URL}[name] })
	if err != nil {
		t.Fatal(err)
	}
	eu := startNodeWith(t, ca, "eu-west", func(*gateway.Config) {}, gateway.Deps{Proxy: proxy})
	eu.publish(t, func(x *table.Table) { x.Peers[east.cluster] = peer(east, address) })
	east.publish(t, func(x *table.Table) { x.Peers[eu.cluster] = peer(eu, outboundOnly) })
	east.serve(t, endpoint(t, named("east")))
	await(t, "the proxy's answer in the report", func() bool {
		p := eu.gw.Report().Paths[0]
		return p.State == table.PathDown && !p.Refused && strings.Contains(p.Cause, "407")
	})
	admits.Store(true)
	eu.up(t, 1)
	wantAnswer(t, (&triangle{eu: eu}).imports(t, port, ""), "east")
}
