package gateway_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	routeRequests    = "causeway_gateway_route_requests_total"
	mirroredRequests = "causeway_gateway_mirrored_requests_total"
)

// routePod is the only pod of a backend. It answers by the last segment of the path.
type routePod struct {
	name, address string
	port          federation.ServicePort

	mu   sync.Mutex
	got  []seenRequest
	hold chan struct{} // unless nil, each answer waits until it is closed
	fail bool          // each answer is 503
}

type seenRequest struct {
	*http.Request
	body string
}

func startRoutePod(t *testing.T, name string, l net.Listener) *routePod {
	t.Helper()
	p := &routePod{name: name, address: l.Addr().String(), port: port}
	p.port.Service.Name = name
	server := &http.Server{Protocols: new(http.Protocols), Handler: p}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return p
}

func (p *routePod) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	p.mu.Lock()
	p.got = append(p.got, seenRequest{r, string(body)})
	hold, fail := p.hold, p.fail
	p.mu.Unlock()
	if hold != nil {
		select {
		case <-hold:
		case <-r.Context().Done():
		}
	}
	w.Header().Set("Pod", p.name)
	switch last := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:]; {
	case fail:
		w.WriteHeader(http.StatusServiceUnavailable)
	case last == "mute":
		<-r.Context().Done()
	case last == "stream":
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	case last == "socket":
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer func() { _ = c.Close() }()
		_, _ = fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nPod: %s\r\n\r\n", p.name)
		_, _ = io.Copy(c, c)
	default:
		_, _ = io.WriteString(w, p.name)
	}
}

func (p *routePod) seen() []seenRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.got)
}

func (p *routePod) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

func (p *routePod) wantRequests(t *testing.T, n int) {
	t.Helper()
	if got := len(p.seen()); got != n {
		t.Fatalf("the pod %s has got %d requests, want %d", p.name, got, n)
	}
}

// only is a list of backends that gives the pod all requests.
func (p *routePod) only() []httprule.Backend { return []httprule.Backend{{Port: p.port, Weight: 1}} }

// mirror is a filter that copies all requests to the pod.
func (p *routePod) mirror() httprule.Filters {
	return httprule.Filters{Mirrors: []httprule.Mirror{{Port: p.port, Numerator: 1, Denominator: 1}}}
}

// routedImport is an import that can be given rules and backends.
type routedImport struct {
	*httpImport
	parent *routePod
}

func (at placement) routed(t *testing.T) *routedImport {
	t.Helper()
	parent := startRoutePod(t, port.Service.Name, listen(t))
	return &routedImport{at.imports(t, httpExport{pods: []string{parent.address}}), parent}
}

// backend imports another service from the parent's exporter.
func (s *routedImport) backend(t *testing.T, name string) *routePod {
	t.Helper()
	return s.backendAt(t, s.exporter, name, false)
}

func (s *routedImport) backendAt(t *testing.T, n *node, name string, proxyProtocol bool) *routePod {
	t.Helper()
	l := listen(t)
	if proxyProtocol {
		l = proxiedListener{l}
	}
	p := startRoutePod(t, name, l)
	n.publish(t, func(x *table.Table) {
		x.Served[p.port] = table.Served{Port: p.port, Endpoints: []string{p.address}, HTTP: true, ProxyProtocol: proxyProtocol}
	})
	s.change(t, p.port, func(r *table.Route) {
		*r = table.Route{Port: p.port, EgressPort: unusedAddress(t).Port(), AppProtocol: "http", Tiers: tiersOf(n.cluster)}
	})
	return p
}

// change edits one of the consumer's routes.
func (s *routedImport) change(t *testing.T, of federation.ServicePort, edit func(*table.Route)) {
	t.Helper()
	s.consumer.publish(t, func(x *table.Table) {
		r := x.Routes[of]
		edit(&r)
		x.Routes[of] = r
	})
}

func (s *routedImport) setRules(t *testing.T, rules ...httprule.Rule) {
	t.Helper()
	s.change(t, port, func(r *table.Route) { r.HTTPRules = rules })
}

// prefixRule sends the requests below /name to the backends.
func prefixRule(name string, backends []httprule.Backend) httprule.Rule {
	return httprule.Rule{Name: "HTTPRoute/test/" + name, Match: httprule.Match{Path: httprule.Text{Type: httprule.Prefix, Value: "/" + name}}, Backends: backends}
}

// sum adds the consumer's series of a counter that have all the label values.
func (s *routedImport) sum(t *testing.T, name string, values ...string) (sum float64) {
	t.Helper()
	families, err := s.consumer.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			lacks := func(v string) bool {
				return !slices.ContainsFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetValue() == v })
			}
			if f.GetName() == name && !slices.ContainsFunc(values, lacks) {
				sum += m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

func (s *routedImport) awaitSum(t *testing.T, want float64, name string, values ...string) {
	t.Helper()
	await(t, fmt.Sprintf("%s%q to be %v", name, values, want), func() bool { return s.sum(t, name, values...) == want })
}

func (r httpReply) wantPod(t *testing.T, p *routePod) {
	t.Helper()
	if r.status != http.StatusOK || r.pod() != p.name {
		t.Fatalf("status %d from the pod %q with the body %q, want 200 from %s", r.status, r.pod(), r.body, p.name)
	}
}

func (c *httpClient) post(t *testing.T, body io.Reader) httpReply {
	t.Helper()
	response, err := c.Post(c.url, "text/plain", body)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	return replyOf(response)
}

// rawClient is a connection on which a test writes its own bytes.
type rawClient struct {
	net.Conn
	in *bufio.Reader
}

// sendRaw writes to a new connection, and reads a response. Of a 101 it reads only the head.
func (s *routedImport) sendRaw(t *testing.T, text string) (rawClient, httpReply) {
	t.Helper()
	conn := dialFrom(t, "127.0.0.1", s.address)
	_ = conn.SetDeadline(time.Now().Add(httpTimeout))
	c := rawClient{conn, bufio.NewReader(conn)}
	return c, c.exchange(t, text)
}

func (c rawClient) exchange(t *testing.T, text string) httpReply {
	t.Helper()
	_, _ = io.WriteString(c, text)
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		t.Fatalf("after %.40q: %v", text, err)
	}
	defer func() { _ = response.Body.Close() }()
	return replyOf(response)
}

func handshake(path string) string {
	return "GET " + path + " HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
}

func (c rawClient) wantEcho(t *testing.T) {
	t.Helper()
	_, _ = io.WriteString(c, "frame\n")
	if got, err := c.in.ReadString('\n'); got != "frame\n" {
		t.Fatalf("the WebSocket has echoed %q, %v", got, err)
	}
}
