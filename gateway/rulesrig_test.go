package gateway_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	rand "math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// A call's path is how its bytes get from the caller's gateway to the exporter's.
type callPath string

const local, dialled, lent, relayed callPath = "local", "dialled", "lent", "relayed"

// ruledWorld has a caller in eu-west and an exporter at the end of one path. Each cluster is its own region.
type ruledWorld struct {
	ca               *identitytest.CA
	nodes            map[federation.ClusterName]*node
	egress           string // leads to the exporter's first service
	caller, exporter *node
	services         int
}

func placeOf(c federation.ClusterName) table.Place {
	return table.Place{Attested: true, Location: federation.Location{Region: federation.Region(c)}}
}

func newRuledWorld(t *testing.T, path callPath, configure func(*gateway.Config)) *ruledWorld {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	w := &ruledWorld{ca: ca, nodes: map[federation.ClusterName]*node{}}
	begin := func(c federation.ClusterName) *node {
		n := startWith(t, ca, c, configure)
		w.nodes[c] = n
		n.publish(t, func(x *table.Table) { x.Place, x.PolicyAge, x.Transit = placeOf(c), time.Hour, c == "us-west" })
		return n
	}
	know := func(n, other *node, address string) {
		p := peer(other, address)
		p.Place, p.Transit = placeOf(other.cluster), other.table.Transit
		n.publish(t, func(x *table.Table) { x.Peers[p.Cluster] = p })
	}
	w.caller = begin("eu-west")
	if w.exporter = w.caller; path != local {
		w.exporter = begin("us-east")
	}
	switch path {
	case dialled:
		know(w.exporter, w.caller, outboundOnly)
		know(w.caller, w.exporter, w.exporter.address)
	case lent:
		know(w.caller, w.exporter, outboundOnly)
		know(w.exporter, w.caller, w.caller.address)
	case relayed:
		relay := begin("us-west")
		for n, other := range map[*node]*node{w.caller: w.exporter, w.exporter: w.caller} {
			know(relay, n, n.address)
			know(n, relay, relay.address)
			know(n, other, outboundOnly)
		}
	}
	w.exporter.serve(t, rawPod(t, named("pod")))
	w.egress = w.caller.route(t, w.exporter.cluster)
	await(t, "the path", func() bool { _, err := ask(w.egress); return err == nil })
	return w
}

// callKind is what a client speaks, and how it comes to the service.
type callKind struct{ protocol, by string }

const byName, byPod, byRule, byMirror = "its name", "a pod's name", "a route's rule", "a mirror"

func callKinds() (all []callKind) {
	for protocol, ways := range map[string][]string{
		"tcp": {byName, byPod}, "udp": {byName, byPod}, "websocket": {byName, byRule},
		"http1": {byName, byRule, byMirror}, "h2c": {byName, byRule, byMirror},
	} {
		for _, by := range ways {
			all = append(all, callKind{protocol, by})
		}
	}
	return all
}

// otherFeatures are drawn for each service, and must make no difference.
type otherFeatures struct{ earlyData, affinity, proxyProtocol bool }

// ruledService has one pod, which keeps each call open.
type ruledService struct {
	callKind
	otherFeatures
	port, parent  federation.ServicePort
	address       string       // where clients connect
	arrived, open atomic.Int32 // calls at the pod
}

func (s *ruledService) String() string {
	return fmt.Sprintf("%s by %s %+v", s.protocol, s.by, s.otherFeatures)
}

func (s *ruledService) isHTTP() bool { return s.protocol != "tcp" && s.protocol != "udp" }

func (s *ruledService) startPod(t *testing.T) (address string) {
	t.Helper()
	serve := func(wait func()) { s.open.Add(1); s.arrived.Add(1); wait(); s.open.Add(-1) }
	switch s.protocol {
	case "tcp":
		// It counts every connection, so it keeps off 127.0.0.1, where other tests go on dialling ports that they have closed.
		l, err := net.Listen("tcp", "127.0.96.1:0")
		if err != nil {
			t.Fatal(err)
		}
		return endpointOn(t, l, func(c net.Conn) {
			defer context.AfterFunc(t.Context(), func() { _ = c.Close() })()
			serve(func() { _, _ = io.Copy(io.Discard, c) })
		})
	case "udp":
		c, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		go func() {
			for buf := make([]byte, 64); ; s.arrived.Add(1) {
				if _, _, err := c.ReadFrom(buf); err != nil {
					return
				}
			}
		}()
		return c.LocalAddr().String()
	}
	l := listen(t)
	if s.proxyProtocol {
		l = proxiedListener{l}
	}
	pod := new(routePod)
	server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		serve(func() { pod.ServeHTTP(w, r) })
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return l.Addr().String()
}

// export starts a new service of each kind.
func (w *ruledWorld) export(t *testing.T) (all []*ruledService) {
	t.Helper()
	caller, exporter := table.Table{}, table.Table{}
	caller.Routes, caller.PodRoutes, exporter.Served = map[federation.ServicePort]table.Route{}, map[table.PodPort]table.Route{}, map[federation.ServicePort]table.Served{}
	newRoute := func(s *ruledService) table.Route {
		w.services++
		s.address = testport.Reserve(t)
		r := table.Route{Port: port, EgressPort: netip.MustParseAddrPort(s.address).Port(), Tiers: tiersOf(w.exporter.cluster), EarlyData: s.earlyData, Affinity: s.affinity}
		if r.Port.Service.Name = fmt.Sprint("s", w.services); s.isHTTP() {
			r.AppProtocol = "http"
		} else if s.protocol == "udp" {
			s.address = unusedUDP(t)
			r.Port.Protocol, r.EgressPort = federation.UDP, netip.MustParseAddrPort(s.address).Port()
		}
		return r
	}
	for _, kind := range callKinds() {
		s := &ruledService{callKind: kind, otherFeatures: otherFeatures{rand.N(2) == 0, rand.N(2) == 0, rand.N(2) == 0 && kind.protocol != "udp"}}
		pod, route := s.startPod(t), newRoute(s)
		all, s.port = append(all, s), route.Port
		exporter.Served[s.port] = table.Served{Port: s.port, Endpoints: []string{pod}, Pods: map[string]string{"db-0": pod}, HTTP: s.isHTTP(), Affinity: s.affinity, ProxyProtocol: s.proxyProtocol}
		if s.by == byPod {
			route.Pod = "db-0"
			caller.PodRoutes[w.podPort(s)] = route
			continue
		}
		if caller.Routes[s.port] = route; s.by == byName {
			continue
		}
		parent, backend := newRoute(s), routePod{port: s.port}
		rule := httprule.Rule{Name: "HTTPRoute/test/0", Backends: backend.only()}
		if s.parent = parent.Port; s.by == byMirror {
			rule.Backends, rule.Filters = []httprule.Backend{{Port: s.parent, Weight: 1}}, backend.mirror()
			exporter.Served[s.parent] = table.Served{Port: s.parent, Endpoints: []string{startRoutePod(t, "parent", listen(t)).address}, HTTP: true}
		}
		parent.HTTPRules = []httprule.Rule{rule}
		caller.Routes[s.parent] = parent
	}
	w.exporter.publish(t, func(x *table.Table) { maps.Copy(x.Served, exporter.Served) })
	w.caller.publish(t, func(x *table.Table) { maps.Copy(x.Routes, caller.Routes); maps.Copy(x.PodRoutes, caller.PodRoutes) })
	t.Cleanup(func() {
		w.caller.publish(t, func(x *table.Table) {
			maps.DeleteFunc(x.Routes, func(p federation.ServicePort, _ table.Route) bool { return p != port })
			clear(x.PodRoutes)
		})
	})
	await(t, "the egress ports", func() bool { return w.caller.gw.Settled() && len(w.caller.gw.Report().FailedPorts) == 0 })
	return all
}

var udpPorts atomic.Int32

// unusedUDP is an address below the ports that the kernel hands out, so that no flow takes it meanwhile.
func unusedUDP(t *testing.T) (address string) {
	t.Helper()
	await(t, "a free UDP port", func() bool {
		address = fmt.Sprint("127.0.0.1:", 10000+(os.Getpid()*500+int(udpPorts.Add(1)))%20000)
		c, err := net.ListenPacket("udp", address)
		return err == nil && c.Close() == nil
	})
	return address
}

func (w *ruledWorld) podPort(s *ruledService) table.PodPort {
	return table.PodPort{Port: s.port, Pod: federation.PodID{Cluster: w.exporter.cluster, Name: "db-0"}}
}

// call begins a call that lasts until the test ends.
func (s *ruledService) call(t *testing.T) {
	t.Helper()
	if s.protocol == "h2c" {
		c := (&httpImport{address: s.address}).client(t, h2c)
		c.Timeout = 0
		go func() {
			if response, err := c.Get(c.url + "/stream"); err == nil {
				_, _ = io.Copy(io.Discard, response.Body)
				_ = response.Body.Close()
			}
		}()
		return
	}
	network, text := "tcp", "GET /stream HTTP/1.1\r\nHost: shop\r\n\r\n"
	switch s.protocol {
	case "udp":
		network = "udp"
	case "websocket":
		text = handshake("/socket")
	}
	if c, err := net.Dial(network, s.address); err == nil { // a reset may come before the dial has returned
		t.Cleanup(func() { tunnel.Reset(c) })
		_, _ = io.WriteString(c, text)
	}
}

// isOpen says whether a call is at the pod. A UDP pod cannot tell, so its gateway is asked.
func (w *ruledWorld) isOpen(s *ruledService) bool {
	if s.protocol == "udp" {
		return w.exporter.gw.Report().Uses[s.port].InFlight > 0
	}
	return s.open.Load() > 0
}

// counted sums some counters of both gateways by label value.
func (w *ruledWorld) counted(t *testing.T, names ...string) map[string]float64 {
	t.Helper()
	sums := map[string]float64{}
	for _, n := range slices.Compact([]*node{w.caller, w.exporter}) {
		families, err := n.metrics.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if !slices.Contains(names, f.GetName()) {
				continue
			}
			for _, m := range f.GetMetric() {
				for _, l := range m.GetLabel() {
					sums[l.GetValue()] += m.GetCounter().GetValue()
				}
			}
		}
	}
	return sums
}
