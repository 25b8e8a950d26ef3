//go:build bench

package gatewaybench

import (
	"fmt"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// httpVersion is what both the clients and the endpoint speak, without TLS.
type httpVersion string

const (
	http1 httpVersion = "http1"
	http2 httpVersion = "http2"
	// unaryGRPC is HTTP/2 that carries gRPC calls.
	unaryGRPC httpVersion = "grpc"
)

// kibibyte is the body of each answer.
var kibibyte = strings.Repeat("x", 1<<10)

// webServerConfig never ends a connection by itself, and writes nothing outside its prefix.
const webServerConfig = `daemon off;
master_process off;
user root;
error_log stderr error;
pid web.pid;
events { worker_connections 4096; }
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  keepalive_requests 1000000000; keepalive_timeout 1h;
  server { listen %s %s backlog=4096; location / { return 200 %s; } }
}
`

// webServer starts an nginx that answers every request with 1 KiB, and returns its address.
func (w *world) webServer(v httpVersion) string {
	w.t.Helper()
	_, address := w.addresses()
	option := map[httpVersion]string{http2: "http2"}[v]
	w.run(w.east, w.find("nginx"), "-p", w.dir, "-c", w.file("web.conf", fmt.Appendf(nil, webServerConfig, address, option, kibibyte)))
	w.awaitListening(w.east, address)
	return address
}

func (w *world) httpGateways(v httpVersion) *pair {
	w.t.Helper()
	return w.httpGatewaysOf(current, v)
}

func (w *world) httpGatewaysOf(c contender, v httpVersion) *pair {
	w.t.Helper()
	e := w.export("web", w.endpoint)
	e.appProtocol = map[httpVersion]string{http1: "http", http2: "kubernetes.io/h2c", unaryGRPC: "grpc"}[v]
	return w.gateways(c, eastOnly, e)
}

// localGateway is one gateway whose own cluster has the endpoint.
func (w *world) localGateway() *pair {
	w.t.Helper()
	return w.localGatewayOf(current, w.export("web", w.endpoint))
}

func (w *world) localGatewayOf(c contender, exports ...export) *pair {
	w.t.Helper()
	routes := table.Table{Routes: map[federation.ServicePort]table.Route{}, Served: map[federation.ServicePort]table.Served{}}
	for _, e := range exports {
		routes.Routes[e.port] = table.Route{Port: e.port, EgressPort: number(e.egress), Tiers: eastSpare[:1], AppProtocol: "http"}
		routes.Served[e.port] = table.Served{Port: e.port, Endpoints: []string{e.endpoint}, HTTP: true}
	}
	listen, _ := w.addresses()
	egress, _ := w.fedGateway(c.binary(), w.west, west, listen, routes)
	w.awaitListening(w.west, exports[0].egress)
	return &pair{name: string(c), address: exports[0].egress, egress: egress}
}

// localHaproxy is one haproxy with one thread, which pools its connections to the endpoint.
func (w *world) localHaproxy() *pair {
	w.t.Helper()
	client, _ := w.addresses()
	config := w.file("haproxy-local.cfg", fmt.Appendf(nil, poolingConfig(1), client, "", w.endpoint, ""))
	p := &pair{name: "haproxy_1thread", address: client, egress: w.run(w.west, w.find("haproxy"), "-db", "-f", config)}
	w.awaitListening(w.west, client)
	return p
}

// poolingConfig is a format for the address and options at which a haproxy listens, and those of its server.
func poolingConfig(threads int) string {
	common := strings.Replace(haproxyCommon, "nbthread 2", fmt.Sprint("nbthread ", threads), 1)
	return common + "listen relay\n  mode http\n  http-reuse always\n  bind %s %s\n  server next %s %s\n"
}

// poolingHaproxy is haproxy at its best for HTTP: requests of all clients share HTTP/2 connections over
// mutual TLS between the two, and pooled connections to the endpoint.
func (w *world) poolingHaproxy(v httpVersion, name string, threads int) *pair {
	w.t.Helper()
	relay := poolingConfig(threads)
	const mutual = "ssl verify required ca-file %s crt %s alpn h2"
	program, from, to := w.find("haproxy"), w.credentials(west), w.credentials(east)
	client, ingress := w.addresses()
	cleartext := map[httpVersion]string{http2: "proto h2", unaryGRPC: "proto h2"}[v]
	// HTTP/2 carries no reason phrase, and h2load takes an HTTP/1.1 response without one for a failure.
	reason := map[httpVersion]string{http1: "  http-response set-status 200 reason OK if { status 200 }\n"}[v]
	egress := w.file(name+"-egress.cfg", fmt.Appendf(nil, relay, client, cleartext, ingress, fmt.Sprintf(mutual, from.root, from.both)), []byte(reason))
	receive := w.file(name+"-ingress.cfg", fmt.Appendf(nil, relay, ingress, fmt.Sprintf(mutual, to.root, to.both), w.endpoint, cleartext))
	p := &pair{name: name, address: client, ingress: ingress}
	p.receive = w.run(w.east, program, "-db", "-f", receive)
	p.egress = w.run(w.west, program, "-db", "-f", egress)
	w.awaitListening(w.east, ingress)
	w.awaitListening(w.west, client)
	return p
}

// awaitListening returns once an address accepts connections.
func (w *world) awaitListening(at place, address string) {
	w.t.Helper()
	polltest.Eventually(w.t, time.Minute, func() string {
		c, err := at.dial(w.t.Context(), address)
		if err != nil {
			return fmt.Sprintf("nothing listens on %s: %v", address, err)
		}
		_ = c.Close()
		return ""
	})
}
