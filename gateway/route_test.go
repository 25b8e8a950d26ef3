package gateway_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing/accesslog"
)

func TestRulesPickBackendsAndChangeMessages(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.routed(t)
		a, b, never := s.backend(t, "a"), s.backend(t, "b"), s.backend(t, "never")
		s.change(t, a.port, func(r *table.Route) { r.HTTPRules = []httprule.Rule{{Name: "its own", Backends: never.only()}} })
		changed, moved := prefixRule("changed", a.only()), prefixRule("moved", nil)
		changed.Filters = httprule.Filters{
			RequestHeaders:  httprule.HeaderChanges{Set: httprule.Fields{{Name: "Tenant", Value: "eu"}}},
			ResponseHeaders: httprule.HeaderChanges{Add: httprule.Fields{{Name: "Routed", Value: "yes"}}},
			Rewrite:         httprule.Rewrite{Host: "inner", Path: httprule.PathChange{Type: httprule.ReplacePrefix, Value: "/v2"}},
		}
		moved.Filters.Redirect = &httprule.Redirect{Status: http.StatusPermanentRedirect, Scheme: "https", Host: "example.com"}
		split := prefixRule("split", []httprule.Backend{{Port: a.port, Weight: 1}, {Port: b.port, Weight: 1}, {Port: never.port}})
		s.setRules(t, changed, moved, split, httprule.Rule{Name: "rest", Backends: s.parent.only()})

		c := s.client(t, v)
		c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		reply := c.ask(t, http.MethodGet, "/changed/x?q=1", http.Header{"Tenant": {"us"}})
		reply.wantPod(t, a)
		if got := a.seen()[0]; got.RequestURI != "/v2/x?q=1" || got.Host != "inner" || got.Header.Get("Tenant") != "eu" || reply.header.Get("Routed") != "yes" {
			t.Errorf("the pod has got %s at %s with %v, and the client %v", got.RequestURI, got.Host, got.Header, reply.header)
		}
		if reply = c.get(t, "/moved/x"); reply.status != http.StatusPermanentRedirect || reply.header.Get("Location") != "https://example.com/moved/x" {
			t.Errorf("status %d to %q", reply.status, reply.header.Get("Location"))
		}
		c.get(t, "/other").wantPod(t, s.parent)
		got := map[string]int{}
		for range 64 {
			got[c.get(t, "/split").pod()]++
		}
		if got["a"] < 8 || got["b"] < 8 || got["a"]+got["b"] != 64 {
			t.Errorf("64 requests have reached %v", got)
		}
		never.wantRequests(t, 0)

		s.awaitSum(t, 1, routeRequests, port.String(), changed.Name, a.port.String(), "2xx")
		s.awaitSum(t, 1, routeRequests, moved.Name, "none", "3xx")
		s.awaitSum(t, float64(got["b"]), "causeway_gateway_requests_total", b.port.String())
		s.setRules(t, split)
		s.awaitSum(t, 64, routeRequests) // the series of the other rules are gone
		s.setRules(t)
		c.get(t, "/split").wantPod(t, s.parent)
	})
}

func TestSpansAndTheAccessLogNameTheRule(t *testing.T) {
	c := startCollector(t, telemetry.OTLPOverHTTP)
	parent := startRoutePod(t, port.Service.Name, listen(t))
	s := &routedImport{ownCluster.imports(t, httpExport{pods: []string{parent.address}, configure: c.configure}), parent}
	reads := s.backend(t, "reads")
	s.setRules(t, prefixRule("carts", reads.only()))
	s.once(t, http1, http.MethodGet, "/carts").wantPod(t, reads)
	c.take(t, 2)[0].want(t, "causeway.route.http_rule=HTTPRoute/test/carts", "causeway.service="+reads.port.String())
	if e := s.consumer.access.entries(t, accesslog.Request, 1)[0]; e.HTTPRule != "HTTPRoute/test/carts" {
		t.Errorf("the egress has logged %+v", e)
	}
}

func TestNoRequestFallsBack(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.routed(t)
		good, failing, empty := s.backend(t, "good"), s.backend(t, "failing"), s.backend(t, "empty")
		failing.set(func() { failing.fail = true })
		s.change(t, empty.port, func(r *table.Route) { r.Tiers = nil })
		missing := good.port
		missing.Port++
		invalid := prefixRule("invalid", good.only())
		invalid.Invalid = "a filter is not supported"
		s.setRules(t, invalid, prefixRule("none", nil), prefixRule("empty", empty.only()),
			prefixRule("missing", []httprule.Backend{{Port: missing, Weight: 1}}),
			prefixRule("half", []httprule.Backend{{Port: good.port, Weight: 1}, {Invalid: "it does not exist", Weight: 1}}),
			prefixRule("retried", []httprule.Backend{{Port: good.port, Weight: 1}, {Port: failing.port, Weight: 1}}))
		c := s.client(t, v)
		for path, status := range map[string]int{"/unknown": 404, "/invalid": 500, "/none": 500, "/missing": 500, "/empty": 503} {
			reply := c.get(t, path)
			reply.wantStatus(t, status)
			reply.wantOwnError(t)
		}
		served := 0
		for path, failure := range map[string]int{"/half": 500, "/retried": 503} {
			got := map[int]int{}
			for i := 0; i < 64 && (got[200] == 0 || got[failure] == 0); i++ {
				got[c.get(t, path).status]++
			}
			if served += got[200]; len(got) != 2 || got[200] == 0 || got[failure] == 0 {
				t.Errorf("%s: the statuses are %v, want 200 and %d", path, got, failure)
			}
		}
		good.wantRequests(t, served)
		s.parent.wantRequests(t, 0)
		s.awaitSum(t, 1, routeRequests, "none", "4xx")
		if v != h2c {
			return
		}
		for path, code := range map[string]string{"/unknown/Call": "12", "/missing/Call": "14"} {
			reply := c.ask(t, http.MethodPost, path, http.Header{"Content-Type": {"application/grpc"}})
			if got := reply.header.Get("Grpc-Status"); got != code {
				t.Errorf("%s: grpc-status %q, want %s", path, got, code)
			}
		}
	})
}

func TestAnInvalidBackendsRequestsCountForRolloutGates(t *testing.T) {
	t.Parallel()
	s := ownCluster.routed(t)
	weaker := s.backend(t, "weaker")
	s.setRules(t, prefixRule("refused", []httprule.Backend{{Port: weaker.port, Weight: 1, Invalid: "it has a weaker residency"}}))
	c := s.client(t, http1)
	c.get(t, "/unknown").wantStatus(t, http.StatusNotFound)
	c.get(t, "/refused").wantStatus(t, http.StatusInternalServerError)
	s.awaitSum(t, 2, routeRequests)
	if calls := s.consumer.gw.Report().Calls; calls[port].Failed != 1 || calls[weaker.port].Failed != 1 {
		t.Errorf("the reported calls are %+v, want one failure of the parent and one of the backend", calls)
	}
}

func TestAParentNeedsNoPods(t *testing.T) {
	t.Parallel()
	s := ownCluster.routed(t)
	a := s.backend(t, "a")
	s.change(t, port, func(r *table.Route) { r.Tiers, r.HTTPRules = nil, []httprule.Rule{prefixRule("a", a.only())} })
	s.setRules(t, prefixRule("a", a.only()), prefixRule("b", nil))
	s.once(t, http1, http.MethodGet, "/b").wantStatus(t, 500)
	s.awaitSum(t, 1, routeRequests)
	s.setRules(t, prefixRule("a", a.only()))
	s.awaitSum(t, 0, routeRequests) // the ports are as this table says
	s.once(t, http1, http.MethodGet, "/a").wantPod(t, a)
}

// With the PROXY protocol a client has its own connection to each pod.
func TestBackendsShareNeitherConnectionsNorFences(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.routed(t)
		a, b := s.backendAt(t, s.exporter, "a", true), s.backendAt(t, s.exporter, "b", true)
		s.setRules(t, prefixRule("a", a.only()), prefixRule("b", b.only()), prefixRule("own", s.parent.only()))
		c := s.client(t, v)
		for range 2 {
			c.get(t, "/a").wantPod(t, a)
			c.get(t, "/b").wantPod(t, b)
			c.get(t, "/own").wantPod(t, s.parent)
		}
		for _, closed := range []federation.ServicePort{port, b.port} {
			s.change(t, closed, func(r *table.Route) { r.Fence = table.Fence{On: true} })
		}
		c.get(t, "/a").wantPod(t, a)
		c.get(t, "/b").wantStatus(t, http.StatusServiceUnavailable)
		c.get(t, "/own").wantStatus(t, http.StatusServiceUnavailable)
		b.wantRequests(t, 2)
		s.parent.wantRequests(t, 2)
	})
}

func TestRuleTimeoutsLastToTheEndOfTheResponse(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.routed(t)
		a := s.backend(t, "a")
		whole, each := prefixRule("request", a.only()), prefixRule("backendRequest", a.only())
		whole.Timeout, each.BackendTimeout = ampleTimeout, ampleTimeout
		s.setRules(t, whole, each)
		together(t, map[string]string{"request": "request", "backendRequest": "backendRequest"}, func(t *testing.T, name string) {
			reply := s.once(t, v, http.MethodPost, "/"+name+"/mute")
			if reply.wantStatus(t, http.StatusGatewayTimeout); !strings.Contains(reply.body, "timeouts."+name) {
				t.Errorf("the body %q does not name the timeout", reply.body)
			}
			began := time.Now()
			if reply = s.once(t, v, http.MethodPost, "/"+name+"/stream"); reply.status != http.StatusOK || reply.cut == nil || time.Since(began) >= httpTimeout {
				t.Errorf("status %d, and after %s the body has ended with %v", reply.status, time.Since(began), reply.cut)
			}
		})
	})
}

func TestNothingBypassesTheRules(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.routed(t)
		a := s.backend(t, "a")
		rule := prefixRule("a", a.only())
		rule.Filters.RequestHeaders.Set = httprule.Fields{{Name: "Tenant", Value: "eu"}}
		rule.Filters.ResponseHeaders.Set = httprule.Fields{{Name: "Routed", Value: "yes"}}
		s.setRules(t, rule)
		silent := dialFrom(t, "127.0.0.1", s.address)

		c, reply := s.sendRaw(t, "GET /a HTTP/1.1\r\nHost: shop\r\n\r\n")
		reply.wantPod(t, a)
		reply = c.exchange(t, handshake("/a/socket"))
		if reply.wantStatus(t, http.StatusSwitchingProtocols); reply.pod() != "a" || reply.header.Get("Routed") != "yes" || a.seen()[1].Header.Get("Tenant") != "eu" {
			t.Errorf("the client has got %v, and the pod %v", reply.header, a.seen()[1].Header)
		}
		c.wantEcho(t)
		_ = c.Close()
		s.awaitSum(t, 1, routeRequests, rule.Name, "1xx")

		// The pod declines, and would keep the connection.
		c, reply = s.sendRaw(t, handshake("/a/plain"))
		reply.wantPod(t, a)
		_, _ = io.WriteString(c, "POST /unmatched HTTP/1.1\r\nHost: shop\r\nContent-Length: 0\r\n\r\n")
		if rest, err := io.ReadAll(c.in); len(rest) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection goes on after a refused handshake: %q, %v", rest, err)
		}

		for text, status := range map[string]int{
			handshake("/unmatched"):                                                             404,
			handshake("/a/socket") + "early":                                                    400,
			"CONNECT shop:80 HTTP/1.1\r\nHost: shop\r\n\r\n":                                    400,
			"GET /a HTTP/1.1\r\nHost: shop\r\nAuthorization: NTLM abcd\r\n\r\n":                 400,
			"GET /a HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n": 400,
			"GET /a/" + strings.Repeat("x", 17<<10) + " HTTP/1.1\r\nHost: shop\r\n\r\n":         400,
			"\x16\x03\x01 not HTTP":                                                             400,
		} {
			_, reply := s.sendRaw(t, text)
			reply.wantStatus(t, status)
			reply.wantOwnError(t)
		}
		a.wantRequests(t, 3)

		// A client that is silent at first is not connected to the parent's pod, which might speak first.
		s.awaitSum(t, 10, "causeway_gateway_http_clients_total")
		_ = silent.Close()
		if s.parent.wantRequests(t, 0); s.sum(t, "causeway_gateway_requests_total", port.String(), "tcp") != 0 {
			t.Error("a connection was made to the parent's pod")
		}
	})
}
