package gateway_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/internal/audit"
)

func tcpExport(t *testing.T) httpExport {
	t.Helper()
	return httpExport{pods: []string{rawPod(t, named("pod"))}, appProtocol: "tcp"}
}

func TestOnlyNamedCallersConnectAndRefusalsBlameNobody(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.guarded(t, tcpExport(t), allowing(webCaller))
		for range 30 {
			wantDenied(t, batchIP, s.address)
		}
		wantDenied(t, nodeIP, s.address)
		holdFrom(t, webIP, s.address)
		s.awaitReportedDenials(t, 31)
		s.wantNoBlame(t)
		for reason, want := range map[access.Reason]float64{access.CallerNotAllowed: 30, access.CallerUnknown: 1} {
			if got := s.exporter.count(t, refusalsTotal, string(reason)); got != want {
				t.Errorf("%v refusals for %s, want %v", got, reason, want)
			}
		}
	})
}

func TestEachRequestIsJudgedAndARefusedOneGets403(t *testing.T) {
	test := func(t *testing.T, at placement, v httpVersion, proxyProtocol bool) {
		listener := listen
		if proxyProtocol {
			listener = func(t *testing.T) net.Listener { return proxiedListener{listen(t)} }
		}
		pods := startWebPodsOn(t, "east", 1, listener)
		s := at.guarded(t, httpExport{pods: pods.addresses, proxyProtocol: proxyProtocol}, allowing(webCaller))
		web, batch := s.clientFrom(t, v, webIP), s.clientFrom(t, v, batchIP)
		for _, method := range slices.Repeat([]string{http.MethodGet, http.MethodPost}, 10) {
			web.ask(t, method, "/", nil).wantStatus(t, http.StatusOK)
			r := batch.ask(t, method, "/", nil)
			r.wantStatus(t, http.StatusForbidden)
			if r.wantOwnError(t); !strings.Contains(r.header.Get("Proxy-Status"), "error=http_request_denied") {
				t.Fatalf("Proxy-Status is %q", r.header.Get("Proxy-Status"))
			}
		}
		if n := len(pods.requests()); n != 20 {
			t.Errorf("the pod has seen %d requests, want the 20 that are allowed", n)
		}
		s.exporter.guard(t, allowing(batchCaller))
		batch.get(t, "/").wantStatus(t, http.StatusOK)
		web.get(t, "/").wantStatus(t, http.StatusForbidden)
		s.awaitReportedDenials(t, 21)
		s.wantNoBlame(t)
	}
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		t.Run("pooled", func(t *testing.T) { test(t, at, v, false) })
		t.Run("dedicated", func(t *testing.T) { test(t, at, v, true) })
	})
}

func TestARefusedUpgradeGets403AndARefusedCallPermissionDenied(t *testing.T) {
	s := throughPair.guarded(t, httpExport{pods: []string{interopPod(t)}}, allowing(webCaller))
	dialRaw(t, s.address).exchange(t, rawHead("GET / HTTP/1.1", "Host: shop", "Connection: Upgrade", "Upgrade: websocket")).wantStatus(t, http.StatusForbidden)
	_, err := grpc_testing.NewTestServiceClient(s.grpcClient(t)).EmptyCall(t.Context(), &grpc_testing.Empty{})
	if status.Code(err) != codes.PermissionDenied {
		t.Errorf("the call has ended with %v", err)
	}
	s.awaitReportedDenials(t, 2)
}

func TestAPodsOwn403IsNotReportedAsDenied(t *testing.T) {
	pod := answersWith(http.StatusForbidden).start(t)
	pod.ill.Store(true)
	s := throughPair.guarded(t, httpExport{pods: []string{pod.address}}, allowing(webCaller))
	s.clientFrom(t, http1, webIP).get(t, "/").wantStatus(t, http.StatusForbidden)
	await(t, "the request in the report", func() bool { return s.reported(port).Count > 0 })
	if n := s.reported(port).Denied; n != 0 {
		t.Errorf("%d requests are reported as denied", n)
	}
}

func TestARefusedCallerGoesOnToAClusterThatAllowsItAndMovesNobodyElse(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		first, spare := startWebPods(t, "first", 1), startWebPods(t, "spare", 1)
		s := at.guarded(t, httpExport{pods: first.addresses, spare: spare.addresses}, allowing(webCaller))
		web, batch := s.clientFrom(t, http1, webIP), s.clientFrom(t, http1, batchIP)
		for range 5 {
			for range 20 {
				if r := batch.ask(t, http.MethodPost, "/", nil); r.pod() != "spare-0" {
					t.Fatalf("the refused caller got %d from %q", r.status, r.pod())
				}
			}
			if r := web.get(t, "/"); r.pod() != "first-0" {
				t.Fatalf("the allowed caller got %d from %q", r.status, r.pod())
			}
		}
		if n := s.reported(port).Denied; n != 0 {
			t.Errorf("%d requests that the spare has served are reported as denied", n)
		}
		s.wantNoBlame(t)
		s.exporter.guard(t, allowing(batchCaller))
		if r := batch.get(t, "/"); r.pod() != "first-0" {
			t.Errorf("once it is allowed, it got %d from %q", r.status, r.pod())
		}
	})
}

func TestOpenConnectionsEndWithTheirAccess(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.guarded(t, tcpExport(t), allowing(webCaller, batchCaller))
		web, batch := holdFrom(t, webIP, s.address), holdFrom(t, batchIP, s.address)
		s.exporter.guard(t, allowing(webCaller))
		wantEnded(t, batch)
		wantTalk(t, web)
		s.wantNoBlame(t)
		if s.exporter.count(t, refusalsTotal, "closed") == 0 {
			t.Error("the closed connection is not counted")
		}
	})
}

func TestResponsesUnderWayEndWithTheirAccess(t *testing.T) {
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.guarded(t, httpExport{pods: startWebPods(t, "east", 1).addresses}, allowing(webCaller))
		c := s.clientFrom(t, v, webIP)
		response, err := c.Get(c.url + "/pause/1h")
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatal(response, err)
		}
		defer func() { _ = response.Body.Close() }()
		s.exporter.guard(t, allowing(batchCaller))
		if _, err := io.ReadAll(response.Body); err == nil || os.IsTimeout(err) {
			t.Errorf("the response has ended with %v, want a reset", err)
		}
	})
}

func TestAnOpenConnectionIsJudgedAgainWhenItsAddressChangesHands(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.guarded(t, tcpExport(t), allowing(webCaller, batchCaller))
		inherited, forgotten := holdFrom(t, webIP, s.address), holdFrom(t, batchIP, s.address)
		s.consumer.identify(t, map[string]access.Caller{webIP: batchCaller, batchIP: {}})
		wantEnded(t, inherited)
		wantEnded(t, forgotten)
		s.wantNoBlame(t)
	})
}

func TestAConnectionThatNoRuleNamesOutlivesTheKnowledgeOfItsCaller(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.guarded(t, tcpExport(t), allowing())
		forgotten, learned, witness := holdFrom(t, batchIP, s.address), holdFrom(t, nodeIP, s.address), holdFrom(t, webIP, s.address)
		s.consumer.identify(t, map[string]access.Caller{batchIP: {}, nodeIP: webCaller, webIP: batchCaller})
		wantEnded(t, witness) // a review has begun
		witness = holdFrom(t, webIP, s.address)
		s.consumer.identify(t, map[string]access.Caller{batchIP: {}, nodeIP: webCaller})
		wantEnded(t, witness) // and that one is over
		wantTalk(t, forgotten)
		wantTalk(t, learned)
		s.exporter.guard(t, allowing(webCaller, batchCaller))
		wantEnded(t, forgotten)
		wantTalk(t, learned)
	})
}

func TestAuditModeRefusesNobodyAndRecordsWhomItWould(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		trial := allowing(webCaller)
		trial.Audit = true
		s := at.guarded(t, httpExport{pods: startWebPods(t, "east", 1).addresses}, trial)
		s.clientFrom(t, http1, webIP).get(t, "/").wantStatus(t, http.StatusOK)
		s.clientFrom(t, http1, batchIP).get(t, "/").wantStatus(t, http.StatusOK)
		var got []audit.Record
		await(t, "an audit record", func() bool { got = audit.Parse([]byte(s.exporter.log.String())); return len(got) > 0 })
		want := audit.Record{Kind: audit.KindAccess, Action: audit.WouldRefuse, Cluster: string(s.exporter.cluster), Actor: "eu-west/jobs/batch",
			Object: "Service/shop/checkout", Reason: "CallerNotAllowed", Detail: "a call to port 80; no rule of AccessPolicy checkout matches", Count: 1}
		if len(got) != 1 || got[0] != want || s.exporter.count(t, refusalsTotal, "would-refuse") != 1 {
			t.Errorf("got %+v, want %+v, counted once", got, want)
		}
	})
}

func TestUDPFlowsAreJudgedAndEndWithTheirAccess(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		pod, egress := listenUDP(t, "127.0.0.1"), listenUDP(t, "127.0.0.1")
		to, dns := egress.LocalAddr().(*net.UDPAddr), port
		_ = egress.Close()
		dns.Protocol = federation.UDP
		s := at.guarded(t, tcpExport(t), allowing(webCaller))
		s.exporter.publish(t, func(x *table.Table) {
			x.Served[dns] = table.Served{Port: dns, Endpoints: []string{pod.LocalAddr().String()}}
		})
		s.consumer.publish(t, func(x *table.Table) {
			x.Routes[dns] = table.Route{Port: dns, EgressPort: to.AddrPort().Port(), Tiers: tiersOf(s.exporter.cluster), NeedsCallers: true}
		})
		web, batch := listenUDP(t, webIP), listenUDP(t, batchIP)
		// arrives sends from a client, and returns whether the pod gets its datagram. It may get no other.
		arrives := func(from *net.UDPConn, text string) bool {
			_, _ = from.WriteTo([]byte(text), to)
			_ = pod.SetDeadline(time.Now().Add(50 * time.Millisecond))
			got := make([]byte, 16)
			n, _ := pod.Read(got)
			if string(got[:n]) == "refused" {
				t.Fatal("a refused datagram has arrived")
			}
			return n > 0
		}
		await(t, "a datagram of the allowed caller", func() bool { return arrives(web, "allowed") })
		await(t, "a refusal", func() bool {
			return !arrives(batch, "refused") && s.exporter.count(t, refusalsTotal, "refused") > 0 && s.reported(dns).Denied > 0
		})
		s.exporter.guard(t, allowing(access.Caller{Namespace: "nobody"}))
		await(t, "the end of the flow", func() bool { return s.consumer.count(t, "causeway_gateway_connections_total", "reset") > 0 })
		for range 3 {
			arrives(web, "refused")
		}
	})
}

func listenUDP(t *testing.T, ip string) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(ip)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestPodsOfAHeadlessServiceAreGuarded(t *testing.T) {
	eu, east := podPair(t, func(*gateway.Config) {})
	for _, n := range []*node{eu, east} {
		address := eu.routePod(t, n.cluster, "db-1")
		eu.identify(t, nil)
		n.guard(t, allowing(webCaller))
		wantDenied(t, batchIP, address)
		held := holdFrom(t, webIP, address)
		n.guard(t, allowing(batchCaller))
		wantEnded(t, held)
	}
}

func TestPlainTLSMatchesItsClusterButNoNamedCaller(t *testing.T) {
	ca, _, east, _ := pair(t)
	east.serve(t, rawPod(t, named("east")))
	east.guard(t, allowing())
	member := ca.Source(id("eu-west", "gateway"))
	held, err := dialTLS(t, east.address, member, checkoutName)
	if err != nil {
		t.Fatal(err)
	}
	wantTalk(t, held)
	east.guard(t, allowing(webCaller))
	wantEnded(t, held)
	if c, err := dialTLS(t, east.address, member, checkoutName); err == nil {
		if got, err := talk(c); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got %q, %v; want a reset", got, err)
		}
	}
}

// answerToOpen sends OPEN as a gateway of eu-west, and returns the reason of the NACK, or 0.
func answerToOpen(t *testing.T, c net.Conn, stream uint32, o tunnel.Open) tunnel.Reason {
	t.Helper()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := c.Write(tunnel.AppendFrame(nil, tunnel.TypeOpen, stream, o.Append(nil))); err != nil {
		t.Fatal(err)
	}
	for {
		var head [tunnel.HeaderLen]byte
		_, err := io.ReadFull(c, head[:])
		h, bad := tunnel.ParseHeader(head)
		payload := make([]byte, h.Length)
		if _, cut := io.ReadFull(c, payload); errors.Join(err, bad, cut) != nil {
			t.Fatal(errors.Join(err, bad, cut))
		}
		if h.Type == tunnel.TypeOpened {
			return 0
		}
		if h.Type == tunnel.TypeNack {
			return tunnel.Reason(payload[0])
		}
	}
}

func TestAGatewayVouchesOnlyForItsOwnClusterInItsAttestedRegion(t *testing.T) {
	ca, _, east, _ := pair(t)
	east.serve(t, rawPod(t, named("east")))
	open := tunnel.Open{Port: port, Budget: time.Minute, Caller: webCaller}
	c := speakAs(t, ca, east, nil, federation.ALPNTunnel)
	east.guard(t, access.Policy{Name: "p", Allow: []access.Rule{
		{Clusters: []federation.ClusterName{"us-west"}, Callers: []access.Caller{webCaller}},
		{Regions: []federation.Region{"eu-west"}}, // which the peer has registered
	}})
	if got := answerToOpen(t, c, 1, open); got != tunnel.Denied {
		t.Errorf("a caller that is allowed in another cluster: %s", got)
	}
	east.publish(t, func(x *table.Table) {
		p := x.Peers["eu-west"]
		p.Place = table.Place{Location: federation.Location{Region: "eu-west"}, Attested: true}
		x.Peers["eu-west"] = p
	})
	if got := answerToOpen(t, c, 3, open); got != 0 {
		t.Errorf("a caller in an attested region: %s", got)
	}
}
