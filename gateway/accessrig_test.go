package gateway_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const refusalsTotal = "causeway_gateway_access_refusals_total"

// The clients of the access tests. The one at nodeIP is on the node's network, and cannot be identified.
const webIP, batchIP, nodeIP = "127.0.0.11", "127.0.0.12", "127.0.0.13"

var (
	webCaller   = access.Caller{Namespace: "shop", ServiceAccount: "web"}
	batchCaller = access.Caller{Namespace: "jobs", ServiceAccount: "batch"}
)

// allowing is a policy for some callers of eu-west, or without any for all of them.
func allowing(callers ...access.Caller) access.Policy {
	return access.Policy{Name: "checkout", Allow: []access.Rule{{Clusters: []federation.ClusterName{"eu-west"}, Callers: callers}}}
}

// guard puts all services that n exports under the policies.
func (n *node) guard(t *testing.T, policies ...access.Policy) {
	t.Helper()
	n.publish(t, func(x *table.Table) {
		x.Access = map[federation.ServiceName]*access.Rules{}
		for p := range x.Served {
			x.Access[p.Service] = access.Compile(policies, false)
		}
	})
	n.publish(t, func(*table.Table) {}) // it is applied only after the open calls have been reviewed
}

// identify makes n identify the clients of all its routes. changes replace the usual callers.
func (n *node) identify(t *testing.T, changes map[string]access.Caller) {
	t.Helper()
	byIP := map[string]access.Caller{webIP: webCaller, batchIP: batchCaller, nodeIP: {}, "127.0.0.1": {}}
	maps.Copy(byIP, changes)
	callers := map[netip.Addr]access.Caller{}
	for ip, c := range byIP {
		callers[netip.MustParseAddr(ip)] = c
	}
	n.callers.Replace(callers, n.seq)
	n.callers.Confirm(time.Now())
	n.publish(t, func(x *table.Table) {
		for key, r := range x.Routes {
			r.NeedsCallers = true
			x.Routes[key] = r
		}
		for key, r := range x.PodRoutes {
			r.NeedsCallers = true
			x.PodRoutes[key] = r
		}
	})
}

// guarded is an import whose callers are known, and whose exporter has the policies.
func (at placement) guarded(t *testing.T, e httpExport, policies ...access.Policy) *httpImport {
	t.Helper()
	s := at.imports(t, e)
	s.consumer.identify(t, nil)
	s.exporter.guard(t, policies...)
	go func() { // the operator stays alive
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				s.consumer.callers.Confirm(time.Now())
			case <-t.Context().Done():
				return
			}
		}
	}()
	return s
}

func (s *httpImport) clientFrom(t *testing.T, v httpVersion, ip string) *httpClient {
	t.Helper()
	return s.clientAt(t, v, net.ParseIP(ip))
}

func holdFrom(t *testing.T, ip, address string) net.Conn {
	t.Helper()
	c := dialFrom(t, ip, address)
	wantTalk(t, c)
	return c
}

func wantTalk(t *testing.T, c net.Conn) {
	t.Helper()
	if _, err := talk(c); err != nil {
		t.Fatalf("the client at %s: %v", c.LocalAddr(), err)
	}
}

// wantDenied checks that a new connection is reset, which may happen before its dial has returned.
func wantDenied(t *testing.T, ip, address string) {
	t.Helper()
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}).Dial("tcp", address)
	if err != nil {
		return
	}
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if got, err := talk(c); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the client at %s got %q, %v; want a reset", ip, got, err)
	}
}

func wantEnded(t *testing.T, c net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the connection from %s has stayed open", c.LocalAddr())
	}
}

// wantNoBlame checks that nothing so far counts against the service or its cluster.
func (s *httpImport) wantNoBlame(t *testing.T) {
	t.Helper()
	report := s.consumer.gw.Report()
	failed := report.Calls[port].Failed + s.exporter.gw.Report().Uses[port].Failed + report.Requests[port][s.exporter.cluster].Failed
	if held := s.consumer.count(t, "causeway_gateway_target_held_total", string(s.exporter.cluster)); failed != 0 || held != 0 {
		t.Errorf("%d failures are reported, and the target was ejected %v times", failed, held)
	}
}

// reported is what the caller's gateway reports of a port's recent requests, to all clusters.
func (s *httpImport) reported(port federation.ServicePort) (all table.RequestStats) {
	targets := s.consumer.gw.Report().Requests[port]
	for cluster := range targets {
		all = all.Plus(targets[cluster])
	}
	return all
}

func (s *httpImport) awaitReportedDenials(t *testing.T, want uint32) {
	t.Helper()
	await(t, fmt.Sprintf("%d denied requests in the report", want), func() bool { return s.reported(port).Denied == want })
}
