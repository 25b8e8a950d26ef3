package egress

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// A rolling upgrade: whoever keeps a connection must not stay with a gateway until the end of its
// drain, which would take a POST along.
func TestRequestsLeaveAGatewayThatDrains(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		a := &far{name: "a", dedicated: true, endpoint: says(t, "a", nil)}
		r := newRig(t, table.Route{AppProtocol: "http", Rule: soonRetired}, nil, a)
		post := func() {
			t.Helper()
			if status, got := ask(t, c, http.MethodPost, "http://"+r.address, "x"); status != 200 || got != "a" {
				t.Fatalf("%d %q, want a's answer", status, got)
			}
		}
		post()
		eventually(t, "drain", func() bool {
			a.drain() // on a beat that has just come, too
			return r.egress.deps.Paths.Views()[0].Draining
		})
		post()
		if n := a.opened(); n != 1 {
			t.Errorf("%d connections: there is nowhere else to go", n)
		}
		r.another(t, a)
		post()
		if n := a.opened(); n != 2 {
			t.Errorf("%d connections, want a second one at the gateway that stays", n)
		}
		eventually(t, "end of the first connection, for which the drain waits", func() bool { return a.streams() == 1 })
	})
}

// Its successor at the same address takes the next one.
func TestARequestThatMeetsAGatewayJustGoingIsTriedAgain(t *testing.T) {
	a := &far{name: "a", endpoint: says(t, "a", nil), first: []tunnel.Reason{tunnel.Draining}}
	r := newRig(t, httpRoute, nil, a)
	if status, got := ask(t, browser(t, false), http.MethodPost, "http://"+r.address, ""); status != 200 || got != "a" {
		t.Errorf("%d %q, want a's answer", status, got)
	}
}

// An error rate is failed requests among requests, however few connections they came on.
func TestEachRequestIsAnOutcome(t *testing.T) {
	var n atomic.Int32
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", func(http.ResponseWriter, *http.Request) {
		if n.Add(1) == 10 {
			panic(http.ErrAbortHandler)
		}
	})})
	c := browser(t, false)
	for range 10 {
		ask(t, c, http.MethodPost, "http://"+r.address, "x")
	}
	got := r.egress.deps.Recorder.Calls().Calls(func(federation.ServicePort) time.Duration { return 0 })[checkout]
	if got.Outcomes != 10 || got.Failed != 1 || got.Slowest == 0 {
		t.Errorf("%+v, want 1 failure of 10, and what the connection took", got)
	}
}

// One handler that does not read must not stop its client's other calls.
func TestACallThatNobodyReadsLetsTheOthersThrough(t *testing.T) {
	r := newRig(t, grpcRoute, nil, &far{name: "a", endpoint: talker(t, "a")})
	c := caller(t, r.address)
	stream, err := c.NewStream(withTimeout(t, 5*time.Minute), &grpc.StreamDesc{ClientStreams: true}, "/t/Hangs")
	if err != nil {
		t.Fatal(err)
	}
	var sent atomic.Int64
	go func() {
		for chunk := wrapperspb.Bytes(make([]byte, 32<<10)); stream.SendMsg(chunk) == nil; {
			sent.Add(1)
		}
	}()
	eventually(t, "the first message", func() bool { return sent.Load() > 0 })
	for last := int64(-1); last != sent.Load(); time.Sleep(200 * time.Millisecond) { // until nothing more goes in
		last = sent.Load()
	}
	got := new(wrapperspb.StringValue)
	if err := c.Invoke(withTimeout(t, 20*time.Second), "/t/Talk", wrapperspb.String("x"), got); err != nil || got.Value != "a got x" {
		t.Errorf("%q, %v, after %d KiB that nobody has read", got.Value, err, 32*sent.Load())
	}
}

func TestConnectionsThatHaveEndedAreForgottenAtOnce(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", nil)})
	for range 5 {
		c := browser(t, false)
		c.Transport.(*http.Transport).DisableKeepAlives = true
		ask(t, c, http.MethodGet, "http://"+r.address, "")
	}
	eventually(t, "end", func() bool {
		return r.egress.closer.Len() == 0
	})
}

// The kernel tells of a reset once. Whoever has read it has to pass it on: the endpoint would take
// half a request for a whole one.
func TestAClientThatResetsWhileAnEndpointAcceptsIsNoEnd(t *testing.T) {
	a := &far{name: "a", endpoint: mirror(t, "")}
	r := newRig(t, table.Route{}, nil, a)
	near := dial(t, a.endpoint) // stands for the client's
	target := r.egress.connector.Target(checkout, "a")
	attempt, err := target.Begin(resilience.Call{})
	if err != nil {
		t.Fatal(err)
	}
	attempt.Accepted()
	s, _, err := r.egress.deps.Paths.Path(tunnel.Key{Cluster: "a", Instance: "gw", Address: "a"}).Open(t.Context(), tunnel.Open{Port: checkout, Budget: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	v := &visit{e: r.egress, port: checkout, gone: func() {}, rec: telemetry.Access{Side: telemetry.Egress, Cluster: "a"}}
	p := &passage{visit: v, ctx: t.Context(), client: adopted(t, near), up: upstream.Conn{Stream: s, Attempt: attempt}, first: &upstream.Early{Err: syscall.ECONNRESET}}
	defer s.Abort()
	if p.begin() {
		t.Fatal("half a request goes on")
	}
	if <-s.Done(); s.Err() == nil {
		t.Error("the endpoint sees a clean end")
	}
}

// What the endpoint has not said is not made up, and a gateway that is going says so, after a 100 too.
func TestAnAnswerAfterAContinueKeepsItsHeaders(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Content-Type"] = nil
		_, _ = io.Copy(io.Discard, r.Body)
	})})
	r.egress.Leave()
	c := dial(t, r.address)
	_, _ = io.WriteString(c, "PUT / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n")
	in := bufio.NewReader(c)
	if res, err := http.ReadResponse(in, nil); err != nil || res.StatusCode != 100 {
		t.Fatalf("%v, %v", res, err)
	}
	_, _ = io.WriteString(c, "hello")
	res, err := http.ReadResponse(in, nil)
	if err == nil && res.StatusCode == 100 { // net/http says it too, if it comes to the body first
		res, err = http.ReadResponse(in, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	if kind, made := res.Header["Content-Type"]; made || !res.Close {
		t.Errorf("Content-Type %q, Connection: close %t", kind, res.Close)
	}
}

func TestAClientThatNamesNoHostIsGivenNone(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "", func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Host) })})
	c := dial(t, r.address)
	_, _ = io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(res.Body); err != nil || res.StatusCode != http.StatusOK || len(got) > 0 {
		t.Errorf("the endpoint sees %q, %v", got, err)
	}
}

// A request that goes ahead does not make an endpoint accept any sooner.
func TestConnectTimeOfARequestThatWentAheadIsUntilAcceptance(t *testing.T) {
	const slow = 50 * time.Millisecond
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", nil), slow: slow})
	c := browser(t, false)
	ask(t, c, http.MethodGet, "http://"+r.address, "")
	c.CloseIdleConnections()
	sum := func() (s float64) {
		families, err := r.metrics.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == "causeway_egress_connect_seconds" {
				for _, m := range f.GetMetric() {
					s += m.GetHistogram().GetSampleSum()
				}
			}
		}
		return s
	}
	eventually(t, "record of the client", func() bool { return sum() > 0 })
	if got := sum(); got < slow.Seconds() {
		t.Errorf("%gs, want at least %s", got, slow)
	}
}

func TestTrailersOfRequestsArrive(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "", func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(w, r.Body)
			_, _ = io.WriteString(w, r.Trailer.Get("Digest"))
		})})
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+r.address, io.MultiReader(strings.NewReader("body "))) // of unknown length
		if err != nil {
			t.Fatal(err)
		}
		req.Trailer = http.Header{"Digest": {"sum"}}
		res, err := c.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = res.Body.Close() }()
		if got, err := io.ReadAll(res.Body); err != nil || string(got) != "body sum" {
			t.Errorf("the endpoint sees %q, %v", got, err)
		}
	})
}

func TestTheGatewayAnswersNothingInAnEndpointsPlace(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", nil)})
	c := dial(t, r.address)
	_, _ = io.WriteString(c, "OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n")
	if res, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", res, err)
	}
	if n := r.count(t, "causeway_gateway_http_requests_total"); n != 1 {
		t.Errorf("%g requests have gone on, want 1", n)
	}
}

func TestAStrangeAnswerGivesItsPlaceBack(t *testing.T) {
	for _, answer := range []string{"101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: other", "099 Early"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = l.Close() }()
		go func() {
			if c, err := l.Accept(); err == nil {
				_, _ = http.ReadRequest(bufio.NewReader(c))
				_, _ = io.WriteString(c, "HTTP/1.1 "+answer+"\r\n\r\n")
			}
		}()
		r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: l.Addr().String()})
		c := dial(t, r.address)
		_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
		if res, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || !strings.Contains(res.Header.Get("Proxy-Status"), "http_protocol_error") {
			t.Errorf("%s: %v, %v", answer, res, err)
		}
		eventually(t, "free place after "+answer, func() bool { return r.count(t, "causeway_gateway_target_in_flight", "requests") == 0 })
	}
}
