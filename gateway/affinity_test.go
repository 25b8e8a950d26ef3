package gateway_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// startGateways starts the two gateways of a cluster.
func startGateways(t *testing.T, ca *identitytest.CA, cluster federation.ClusterName) []*node {
	t.Helper()
	return []*node{start(t, ca, cluster), startWith(t, ca, cluster, func(c *gateway.Config) { c.Instance = "gw-2" })}
}

// joinGateways makes the gateways of two clusters each other's peers, and waits until a reaches b.
func joinGateways(t *testing.T, a, b []*node) {
	t.Helper()
	for _, side := range [][2][]*node{{a, b}, {b, a}} {
		p := table.Peer{Cluster: side[1][0].cluster, TrustDomain: domain}
		for i, n := range side[1] {
			p.Gateways = append(p.Gateways, federation.GatewayAddress{Instance: fmt.Sprintf("gw-%d", i+1), Address: n.address})
		}
		for _, n := range side[0] {
			n.publish(t, func(x *table.Table) { x.Peers[p.Cluster] = p })
		}
	}
	for _, n := range a {
		n.up(t, len(b))
	}
}

// protocol starts a pod that tells its name, and asks which pod answers a new connection.
type protocol struct {
	appProtocol string
	pod         func(t *testing.T, name string) string
	ask         func(t *testing.T, client *net.Dialer, address string) string
}

func tcpPod(t *testing.T, name string) string { t.Helper(); return endpoint(t, named(name)) }

func askTCP(t *testing.T, client *net.Dialer, address string) string {
	t.Helper()
	c, err := client.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	line, err := talk(c)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSuffix(line, " hello")
}

func httpPod(t *testing.T, name string) string {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Server", name)
		if r.URL.Path == "/unavailable" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// askHTTP sends requests on one connection, among them enough that fail to hold a target back and
// be retried elsewhere without affinity.
func askHTTP(h2 bool) func(*testing.T, *net.Dialer, string) string {
	return func(t *testing.T, client *net.Dialer, address string) string {
		t.Helper()
		transport := &http.Transport{DialContext: client.DialContext, Protocols: new(http.Protocols)}
		transport.Protocols.SetHTTP1(!h2)
		transport.Protocols.SetUnencryptedHTTP2(h2)
		defer transport.CloseIdleConnections()
		pod := ""
		for _, path := range strings.Fields("/ " + strings.Repeat("/unavailable ", 5) + "/") {
			res, err := (&http.Client{Transport: transport}).Head("http://" + address + path)
			if err != nil {
				t.Fatal(err)
			}
			_ = res.Body.Close()
			got := res.Header.Get("Server")
			if got == "" || pod != "" && got != pod {
				t.Fatalf("%s was answered by %q, the request before it by %q", path, got, pod)
			}
			pod = got
		}
		return pod
	}
}

type namedHealth struct {
	*health.Server
	name string
}

func (h namedHealth) Check(ctx context.Context, r *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	if err := grpc.SetHeader(ctx, metadata.Pairs("pod", h.name)); err != nil {
		return nil, err
	}
	return h.Server.Check(ctx, r)
}

func grpcPod(t *testing.T, name string) string {
	t.Helper()
	l, s := listen(t), grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(s, namedHealth{health.NewServer(), name})
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

func askGRPC(t *testing.T, client *net.Dialer, address string) string {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) { return client.DialContext(ctx, "tcp", to) }))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	var header metadata.MD
	if _, err := grpc_health_v1.NewHealthClient(conn).Check(t.Context(), &grpc_health_v1.HealthCheckRequest{}, grpc.Header(&header)); err != nil {
		t.Fatal(err)
	}
	return strings.Join(header.Get("pod"), ",")
}

func TestAffinityHoldsThroughBothGatewaysOfBothClusters(t *testing.T) {
	for name, p := range map[string]protocol{
		"tcp": {"", tcpPod, askTCP}, "http1": {"http", httpPod, askHTTP(false)}, "http2": {"http", httpPod, askHTTP(true)}, "grpc": {"grpc", grpcPod, askGRPC},
	} {
		t.Run(name, func(t *testing.T) {
			egresses := stickyClusters(t, p)
			pods := map[string]bool{}
			for i := range byte(32) {
				client := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1+i)}}
				own := p.ask(t, client, egresses[0])
				for try := range 5 {
					if got := p.ask(t, client, egresses[(try+1)%2]); got != own {
						t.Fatalf("client %s has moved from %s to %s", client.LocalAddr, own, got)
					}
				}
				pods[own] = true
			}
			if len(pods) < 4 { // more than one cluster has
				t.Errorf("32 clients have used only %v", pods)
			}
		})
	}
}

// stickyClusters are two with two gateways and three pods each. It returns the egress addresses of
// the first one, which shares its clients evenly.
func stickyClusters(t *testing.T, p protocol) (egresses []string) {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	eu, east := startGateways(t, ca, "eu-west"), startGateways(t, ca, "us-east")
	joinGateways(t, eu, east)
	for _, cluster := range [][]*node{eu, east} {
		served := table.Served{Port: port, Affinity: true}
		for i := range 3 {
			served.Endpoints = append(served.Endpoints, p.pod(t, fmt.Sprintf("%s-%d", cluster[0].cluster, i)))
		}
		for _, n := range cluster {
			n.publish(t, func(x *table.Table) { x.Served[port] = served })
		}
	}
	for _, n := range eu {
		at := unusedAddress(t)
		n.publish(t, func(x *table.Table) {
			x.Routes[port] = table.Route{Port: port, EgressPort: at.Port(), AppProtocol: p.appProtocol, Affinity: true, Tiers: []table.Tier{
				{Targets: []table.Target{{Cluster: "eu-west", Weight: 3, Share: 500}}},
				{Targets: []table.Target{{Cluster: "us-east", Weight: 3, Share: 500}}},
			}}
		})
		n.awaitListening(t, at)
		egresses = append(egresses, at.String())
	}
	return egresses
}
