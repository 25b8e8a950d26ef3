package gateway_test

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// restrictParent keeps the parent's bytes in the consumer's cluster, and leaves the backends without a residency.
func (s *routedImport) restrictParent(t *testing.T) {
	t.Helper()
	s.consumer.publish(t, func(x *table.Table) {
		x.Place = table.Place{Attested: true, Location: federation.Location{Jurisdiction: "EU"}}
		r := x.Routes[port]
		r.Residencies = []table.BoundResidency{{
			Policy:    federation.PolicyID{Origin: "eu-west", Namespace: "shop", Name: "home"},
			Residency: federation.Residency{AllowedJurisdictions: []federation.Jurisdiction{"EU"}},
		}}
		x.Routes[port] = r
	})
}

func TestTheParentsResidencyHoldsForBackendsAndMirrors(t *testing.T) {
	t.Parallel()
	inParallel(t, []httpVersion{http1, h2c}, func(t *testing.T, v httpVersion) {
		s := throughPair.routed(t)
		abroad, linked, home := s.backend(t, "abroad"), s.backendAt(t, s.exporter, "linked", true), s.backendAt(t, s.consumer, "home", false)
		copied := prefixRule("home", home.only())
		copied.Filters = abroad.mirror()
		s.setRules(t, prefixRule("abroad", abroad.only()), prefixRule("linked", linked.only()), copied)
		kept := s.client(t, v)
		kept.get(t, "/linked").wantPod(t, linked)
		var open []io.Reader
		for _, path := range []string{"/abroad/stream", "/linked/stream"} {
			c := s.client(t, v)
			c.Timeout = 0
			response, err := c.Get(c.url + path)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = response.Body.Close() }()
			open = append(open, response.Body)
		}
		socket, _ := s.sendRaw(t, handshake("/abroad/socket"))
		socket.wantEcho(t)

		s.restrictParent(t)
		s.awaitSum(t, 4, routeRequests) // all have ended
		for _, body := range append(open, socket.in) {
			if _, err := io.ReadAll(body); err == nil {
				t.Error("an open request has ended as if it were complete")
			}
		}
		for _, path := range []string{"/abroad", "/linked"} {
			reply := kept.get(t, path)
			if reply.wantStatus(t, http.StatusServiceUnavailable); !strings.Contains(reply.body, "residency") {
				t.Errorf("%s: %q does not name the cause", path, reply.body)
			}
		}
		_, reply := s.sendRaw(t, handshake("/abroad/socket"))
		reply.wantStatus(t, http.StatusServiceUnavailable)
		kept.get(t, "/home").wantPod(t, home)
		s.awaitSum(t, 1, mirroredRequests, "failed")
		abroad.wantRequests(t, 2)
		linked.wantRequests(t, 2)
	})
}

func TestTheBackendsAccessRulesDecideForTheOriginalCaller(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.routed(t)
		guarded, open := s.backend(t, "guarded"), s.backend(t, "open")
		copied := prefixRule("open", open.only())
		copied.Filters = guarded.mirror()
		s.setRules(t, prefixRule("guarded", guarded.only()), copied)
		s.exporter.publish(t, func(x *table.Table) {
			x.Access = map[federation.ServiceName]*access.Rules{guarded.port.Service: access.Compile([]access.Policy{allowing(webCaller)}, false)}
		})
		s.change(t, guarded.port, func(r *table.Route) { r.NeedsCallers = true })
		callers := map[netip.Addr]access.Caller{netip.MustParseAddr(batchIP): batchCaller}
		s.consumer.callers.Replace(callers, s.consumer.seq)
		s.consumer.callers.Confirm(time.Now())
		batch := s.clientFrom(t, http1, batchIP)
		batch.get(t, "/guarded").wantStatus(t, http.StatusForbidden)
		batch.get(t, "/open").wantPod(t, open)
		s.awaitSum(t, 1, mirroredRequests, "failed")
		guarded.wantRequests(t, 0)

		// A pod that has only just started calls before the feed has its address.
		web := s.clientFrom(t, http1, webIP)
		time.AfterFunc(100*time.Millisecond, func() {
			s.consumer.callers.Replace(map[netip.Addr]access.Caller{netip.MustParseAddr(webIP): webCaller}, s.consumer.seq+1)
		})
		web.get(t, "/guarded").wantPod(t, guarded)
		web.get(t, "/open").wantPod(t, open)
		s.awaitSum(t, 1, mirroredRequests, "answered")
	})
}

// mirroredImport sends all requests to the parent's pod, and their copies to the pod that it returns.
func (at placement) mirroredImport(t *testing.T) (*routedImport, *routePod) {
	t.Helper()
	s := at.routed(t)
	shadow := s.backend(t, "shadow")
	rule := httprule.Rule{Name: "HTTPRoute/test/0", Backends: s.parent.only(), Filters: shadow.mirror()}
	rule.Filters.RequestHeaders.Set = httprule.Fields{{Name: "Tenant", Value: "eu"}}
	s.setRules(t, rule)
	return s, shadow
}

func TestAMirrorGetsOneCopyOfEachSmallRequest(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s, shadow := at.mirroredImport(t)
		c, body := s.client(t, v), strings.Repeat("x", 1<<20)
		c.post(t, strings.NewReader(body)).wantPod(t, s.parent)
		s.awaitSum(t, 1, mirroredRequests, port.String(), "HTTPRoute/test/0", shadow.port.String(), "answered")
		c.post(t, io.MultiReader(strings.NewReader("of unknown length"))).wantPod(t, s.parent)
		s.awaitSum(t, 2, mirroredRequests, "answered")
		if got := shadow.seen(); got[0].body != body || got[0].Header.Get("Tenant") != "eu" || got[1].body != "of unknown length" {
			t.Errorf("the copies have %d bytes with %v, and %q", len(got[0].body), got[0].Header, got[1].body)
		}
		c.post(t, strings.NewReader(body+"x")).wantPod(t, s.parent)
		c.post(t, io.MultiReader(strings.NewReader(body+"x"))).wantPod(t, s.parent)
		s.awaitSum(t, 2, mirroredRequests, "too_large")

		shadow.set(func() { shadow.fail = true })
		c.get(t, "/").wantPod(t, s.parent) // a GET that got 503 would be retried
		s.awaitSum(t, 3, mirroredRequests, "answered")
		s.awaitSum(t, 5, "causeway_gateway_requests_total", port.String())
		s.wantNoBlame(t)

		s.change(t, shadow.port, func(r *table.Route) { r.Fence = table.Fence{On: true, Active: s.exporter.cluster} })
		c.get(t, "/").wantPod(t, s.parent)
		s.awaitSum(t, 1, mirroredRequests, "fenced")
		shadow.wantRequests(t, 3)
	})
}

func TestAMirrorGetsNoPartOfARequest(t *testing.T) {
	t.Parallel()
	s, shadow := ownCluster.mirroredImport(t)
	c := dialFrom(t, "127.0.0.1", s.address)
	_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: shop\r\nContent-Length: 10\r\n\r\nhalf")
	_ = c.Close()
	s.awaitSum(t, 1, mirroredRequests, "incomplete")
	shadow.wantRequests(t, 0)
}

func TestAMirrorThatNeverAnswersIsGivenUp(t *testing.T) {
	t.Parallel()
	s, shadow := ownCluster.mirroredImport(t)
	shadow.set(func() { shadow.hold = make(chan struct{}) })
	s.client(t, http1).get(t, "/").wantPod(t, s.parent)
	await(t, "the copy", func() bool { return len(shadow.seen()) == 1 })
	select {
	case <-shadow.seen()[0].Context().Done():
	case <-time.After(time.Minute):
		t.Fatal("the copy is still open")
	}
	s.awaitSum(t, 1, mirroredRequests, "failed")
}

func TestAStalledMirrorDelaysNoClientAndIsBounded(t *testing.T) {
	t.Parallel()
	const limit = 256
	s, shadow := ownCluster.mirroredImport(t)
	hold := make(chan struct{})
	shadow.set(func() { shadow.hold = hold })
	c := s.client(t, http1)
	for range limit + 10 {
		c.get(t, "/").wantPod(t, s.parent)
	}
	s.awaitSum(t, 10, mirroredRequests, "overloaded")
	c.CloseIdleConnections() // the copies outlive their client
	await(t, "the copies", func() bool { return len(shadow.seen()) == limit })
	close(hold)
	s.awaitSum(t, limit, mirroredRequests, "answered")
}
