package gateway_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

// httpTimeout bounds the wait for anything that must come.
const httpTimeout = 10 * time.Second

// placement says where a service's pods are, seen from its client.
type placement string

const (
	throughPair placement = "pair"  // in another cluster
	ownCluster  placement = "local" // in the client's cluster
)

// httpVersion is what a client speaks.
type httpVersion string

const (
	http1 httpVersion = "http1"
	h2c   httpVersion = "h2c"
)

// inParallel runs a parallel subtest for each value.
func inParallel[T ~string](t *testing.T, values []T, test func(*testing.T, T)) {
	t.Helper()
	for _, v := range values {
		t.Run(string(v), func(t *testing.T) { t.Parallel(); test(t, v) })
	}
}

func eachPlacement(t *testing.T, test func(*testing.T, placement)) {
	t.Helper()
	inParallel(t, []placement{throughPair, ownCluster}, test)
}

func eachPlacementAndVersion(t *testing.T, test func(*testing.T, placement, httpVersion)) {
	t.Helper()
	eachPlacement(t, func(t *testing.T, at placement) {
		inParallel(t, []httpVersion{http1, h2c}, func(t *testing.T, v httpVersion) { test(t, at, v) })
	})
}

// httpExport describes a service port.
type httpExport struct {
	pods          []string // addresses in the first region
	spare         []string // addresses in a second region; nil is no such region
	appProtocol   string   // default "http"
	policy        federation.HTTPPolicy
	degraded      federation.DegradedPolicy
	ejection      table.PodPolicy
	affinity      bool
	proxyProtocol bool
	configure     func(*gateway.Config) // of every gateway; may be nil
	cable         *cable                // leads to the first region; nil is a direct link
	// rooms are those of the gateways that lack something, by cluster.
	rooms map[federation.ClusterName]*admission.Room
}

// httpImport is a service port with gateways of its own.
type httpImport struct {
	consumer *node
	exporter *node  // of the first region; the consumer itself for ownCluster
	address  string // where clients connect
	// secondGateway starts one more gateway in the consumer's cluster.
	secondGateway func() *httpImport
}

// imports starts the gateways that lead a client to the export.
func (at placement) imports(t *testing.T, e httpExport) *httpImport {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	if e.configure == nil {
		e.configure = func(*gateway.Config) {}
	}
	start := func(cluster federation.ClusterName) *node {
		return startNodeWith(t, ca, cluster, e.configure, gateway.Deps{Room: e.rooms[cluster]})
	}
	s, peers := &httpImport{consumer: start("eu-west")}, []*node(nil)
	join := func(cluster federation.ClusterName) *node {
		n := start(cluster)
		if e.cable == nil || len(peers) > 0 {
			link(t, s.consumer, n, n.address)
		} else {
			s.consumer.publish(t, func(x *table.Table) { x.Peers[cluster] = peer(n, e.cable.before(t, n.address)) })
			n.publish(t, func(x *table.Table) {
				x.Peers[s.consumer.cluster] = peer(s.consumer, e.cable.before(t, s.consumer.address))
			})
		}
		peers = append(peers, n)
		return n
	}
	route := table.Route{Port: port, AppProtocol: cmp.Or(e.appProtocol, "http"), Affinity: e.affinity, HTTP: e.policy, Degraded: e.degraded}
	serve := func(n *node, pods []string, share uint16) {
		n.publish(t, func(x *table.Table) {
			x.Served[port] = table.Served{Port: port, Endpoints: slices.Sorted(slices.Values(pods)), HTTP: federation.IsHTTP(route.AppProtocol), Affinity: e.affinity, ProxyProtocol: e.proxyProtocol, Degraded: e.ejection}
		})
		route.Tiers = append(route.Tiers, table.Tier{Region: federation.Region(n.cluster), Targets: []table.Target{{Cluster: n.cluster, Weight: 1, Share: share}}})
	}
	s.exporter = s.consumer
	if at == throughPair {
		s.exporter = join("us-east")
	}
	serve(s.exporter, e.pods, 1000)
	if e.spare != nil {
		serve(join("us-west"), e.spare, 0)
	}
	s.consumer.up(t, len(peers))
	s.open(t, route)
	s.secondGateway = func() *httpImport {
		second := &httpImport{consumer: start("eu-west"), exporter: s.exporter}
		for _, n := range peers {
			second.consumer.publish(t, func(x *table.Table) { x.Peers[n.cluster] = peer(n, n.address) })
		}
		second.consumer.up(t, len(peers))
		second.open(t, route)
		return second
	}
	return s
}

// open publishes the route on a free port.
func (s *httpImport) open(t *testing.T, route table.Route) {
	t.Helper()
	at := unusedAddress(t)
	route.EgressPort, s.address = at.Port(), at.String()
	s.consumer.publish(t, func(x *table.Table) { x.Routes[route.Port] = route })
	s.consumer.awaitListening(t, at)
}

// setPods replaces the ready pods of the first region.
func (s *httpImport) setPods(t *testing.T, pods ...string) {
	t.Helper()
	s.exporter.serve(t, slices.Sorted(slices.Values(pods))...)
}

// httpClient has one connection: a request that needs a second one fails.
type httpClient struct {
	*http.Client
	url   string
	local net.Addr // of its connection
}

func (s *httpImport) client(t *testing.T, v httpVersion) *httpClient {
	t.Helper()
	return s.clientAt(t, v, net.IPv4(127, 0, 0, 1))
}

func (s *httpImport) clientAt(t *testing.T, v httpVersion, ip net.IP) *httpClient {
	t.Helper()
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: ip}}).DialContext(t.Context(), "tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	var used atomic.Bool
	transport := &http.Transport{Protocols: new(http.Protocols), MaxConnsPerHost: 1, DialContext: func(context.Context, string, string) (net.Conn, error) {
		if used.Swap(true) {
			return nil, errors.New("the client's connection was not kept")
		}
		return c, nil
	}}
	transport.Protocols.SetHTTP1(v == http1)
	transport.Protocols.SetUnencryptedHTTP2(v == h2c)
	return &httpClient{Client: &http.Client{Transport: transport, Timeout: httpTimeout}, url: "http://" + s.address, local: c.LocalAddr()}
}

// once makes a request on a new connection.
func (s *httpImport) once(t *testing.T, v httpVersion, method, path string) httpReply {
	t.Helper()
	c := s.client(t, v)
	defer c.CloseIdleConnections()
	return c.ask(t, method, path, nil)
}

// httpReply is a response as its client got it.
type httpReply struct {
	status int
	header http.Header
	body   string
	cut    error // why the body is incomplete
}

// pod names the webPod that has answered; it is empty for a gateway's own response.
func (r httpReply) pod() string { return r.header.Get("Pod") }

func (c *httpClient) get(t *testing.T, path string) httpReply {
	t.Helper()
	return c.ask(t, http.MethodGet, path, nil)
}

func (c *httpClient) ask(t *testing.T, method, path string, header http.Header) httpReply {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, c.url+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if header != nil {
		request.Header = header
	}
	response, err := c.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	return replyOf(response)
}

func replyOf(response *http.Response) httpReply {
	body, err := io.ReadAll(response.Body)
	return httpReply{status: response.StatusCode, header: response.Header, body: string(body), cut: err}
}

var ownProxyStatus = regexp.MustCompile(`^causeway; ?error=[a-z_]+(;|$)`)

// wantOwnError checks that a gateway has answered, and has named the cause in Proxy-Status (RFC 9209) and in the body.
func (r httpReply) wantOwnError(t *testing.T) {
	t.Helper()
	if got := r.header.Get("Proxy-Status"); !ownProxyStatus.MatchString(got) {
		t.Errorf("status %d has Proxy-Status %q, want causeway; error=...", r.status, got)
	}
	if cause, ours := strings.CutPrefix(r.body, "causeway: "); !ours || strings.TrimSpace(cause) == "" || strings.Contains(cause, "no answer from any cluster") {
		t.Errorf("status %d has the body %q, want \"causeway: \" and the cause", r.status, r.body)
	}
}

func (r httpReply) wantStatus(t *testing.T, status int) {
	t.Helper()
	if r.status != status {
		t.Fatalf("status %d from pod %q with the body %q, want %d", r.status, r.pod(), r.body, status)
	}
}

// rawPod is an endpoint whose connections end with the test, also those that a gateway has pooled.
func rawPod(t *testing.T, handle func(net.Conn)) string {
	t.Helper()
	return endpoint(t, func(c net.Conn) {
		defer context.AfterFunc(t.Context(), func() { _ = c.Close() })()
		handle(c)
	})
}
