package gateway_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

// slowRoom is that of a gateway which needs delay for each round of 32 calls, on any machine.
func slowRoom(t *testing.T, delay time.Duration) *admission.Room {
	room := admission.NewRoom()
	room.CPU.CatchUp = func() {
		select {
		case <-time.After(delay):
		case <-t.Context().Done():
			<-time.After(time.Millisecond)
		}
	}
	return room
}

// sibling imports another port through the same gateways.
func (s *httpImport) sibling(t *testing.T, name string, pods ...string) *httpImport {
	t.Helper()
	route, served := s.consumer.table.Routes[port], s.exporter.table.Served[port]
	route.Port.Service.Name = name
	served.Port, served.Endpoints = route.Port, pods
	s.exporter.publish(t, func(x *table.Table) { x.Served[served.Port] = served })
	other := &httpImport{consumer: s.consumer, exporter: s.exporter}
	other.open(t, route)
	return other
}

// flood is 300 clients that POST again and again, and count what they get.
type flood struct {
	served, refused, broken atomic.Int64
	refusal                 atomic.Pointer[httpReply]
	stop                    func()
}

func (s *httpImport) flood(t *testing.T, v httpVersion, keepAlive bool) *flood {
	transport := &http.Transport{Protocols: new(http.Protocols), MaxIdleConnsPerHost: 300, DisableKeepAlives: !keepAlive}
	transport.Protocols.SetHTTP1(v == http1)
	transport.Protocols.SetUnencryptedHTTP2(v == h2c)
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	f := &flood{stop: func() { cancel(); clients.Wait(); transport.CloseIdleConnections() }}
	t.Cleanup(f.stop)
	for range 300 {
		clients.Go(func() {
			for ctx.Err() == nil {
				if !f.post(t.Context(), transport, s.address) {
					linger(ctx, 200*time.Millisecond)
				}
			}
		})
	}
	return f
}

func (f *flood) post(ctx context.Context, transport http.RoundTripper, address string) (served bool) {
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address, strings.NewReader("x")) // the address is valid
	response, err := transport.RoundTrip(request)
	if err != nil {
		f.broken.Add(1)
		return false
	}
	defer response.Body.Close()
	if reply := replyOf(response); reply.status != http.StatusOK {
		f.refusal.Store(&reply)
		f.refused.Add(1)
		return false
	}
	f.served.Add(1)
	return true
}

func TestAFloodIsShedWhileOtherCallsAreServed(t *testing.T) {
	t.Parallel()
	type row struct {
		short       federation.ClusterName
		version     httpVersion
		appProtocol string
	}
	together(t, map[string]row{
		"HTTP1 at the caller": {"eu-west", http1, "http"}, "HTTP2 at the caller": {"eu-west", h2c, "kubernetes.io/h2c"}, "TCP at the caller": {"eu-west", http1, "tcp"},
		"HTTP1 at the exporter": {"us-east", http1, "http"}, "HTTP2 at the exporter": {"us-east", h2c, "kubernetes.io/h2c"}, "TCP at the exporter": {"us-east", http1, "tcp"},
	}, func(t *testing.T, c row) {
		floodPods, quietPods, isHTTP := startWebPods(t, "flood", 1), startWebPods(t, "quiet", 1), c.appProtocol != "tcp"
		s := throughPair.importsWithoutStalls(t, httpExport{pods: floodPods.addresses, appProtocol: c.appProtocol,
			rooms: map[federation.ClusterName]*admission.Room{c.short: slowRoom(t, 250*time.Millisecond)}})
		quiet, established := s.sibling(t, "quiet", quietPods.addresses...), s.client(t, c.version)
		established.get(t, "/").wantStatus(t, http.StatusOK)

		f := s.flood(t, c.version, isHTTP)
		await(t, "50 calls to be shed", func() bool {
			quiet.once(t, c.version, http.MethodPost, "/").wantStatus(t, http.StatusOK)
			return f.refused.Load() >= 50 || !isHTTP && f.broken.Load() >= 50
		})
		f.stop()
		if seen := floodPods.received() - 1; seen != f.served.Load() || seen == 0 {
			t.Errorf("the pod has seen %d calls of the flood, of which %d were served", seen, f.served.Load())
		}
		if refusal := f.refusal.Load(); isHTTP {
			refusal.wantStatus(t, http.StatusServiceUnavailable)
			if refusal.wantOwnError(t); !strings.Contains(refusal.body, "short of CPU") || !strings.Contains(refusal.body, "no pod has seen the request") {
				t.Errorf("a refusal says %q", refusal.body)
			}
		}
		want := table.ShedCalls{Port: port}
		if c.short != s.consumer.cluster {
			want.Peer = c.short
		}
		report := s.consumer.gw.Report()
		if shed := report.CPU.Shed; len(shed) != 1 || shed[0].Port != want.Port || shed[0].Peer != want.Peer || len(report.Degraded) > 0 {
			t.Errorf("the caller's gateway reports %+v and %+v, want only %+v", shed, report.Degraded, want)
		}
		short := map[federation.ClusterName]table.Source{"eu-west": table.SourceGateway, "us-east": table.SourcePeer}[c.short]
		if by := s.reported(port).Split.Calls; by[short] == 0 || by[table.SourcePod]+by[table.SourceLink] > 0 {
			t.Errorf("the failures by source are %v", by)
		}
		if ready, why := s.exporter.gw.Ready(); !ready {
			t.Error(why)
		}
		established.get(t, "/").wantStatus(t, http.StatusOK)
	})
}

// The gateway starts 128 calls a second. A storm follows each time that a flood has lasted long enough to be shed.
func TestAStormOfStreamsIsRefusedUnread(t *testing.T) {
	t.Parallel()
	stormPods, quietPods := startWebPods(t, "storm", 1), startWebPods(t, "quiet", 1)
	s := throughPair.importsWithoutStalls(t, httpExport{pods: stormPods.addresses, appProtocol: "kubernetes.io/h2c",
		rooms: map[federation.ClusterName]*admission.Room{"eu-west": slowRoom(t, 250*time.Millisecond)}})
	quiet, transport := s.sibling(t, "quiet", quietPods.addresses...), &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	conn, err := transport.NewClientConn(t.Context(), "http", s.address) // which, unlike its Transport, repeats no call
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var f flood
	var calls sync.WaitGroup
	var refused int64
	await(t, "50 streams to be refused unread", func() bool {
		inFlight := 200
		if now := f.refused.Load(); now > refused {
			inFlight, refused = 700, now
		}
		for range inFlight - conn.InFlight() {
			calls.Go(func() { f.post(t.Context(), conn, s.address) })
		}
		quiet.once(t, h2c, http.MethodPost, "/").wantStatus(t, http.StatusOK)
		return f.broken.Load() >= 50
	})
	calls.Wait()
	if seen := stormPods.received(); seen != f.served.Load() || conn.Err() != nil {
		t.Errorf("the pod has seen %d calls, of which %d were served; the connection's error is %v", seen, f.served.Load(), conn.Err())
	}
	if report := s.consumer.gw.Report(); len(report.CPU.Shed) != 1 || report.CPU.Shed[0].Port != port || len(report.Degraded) > 0 {
		t.Errorf("the gateway reports %+v and %+v", report.CPU.Shed, report.Degraded)
	}
}

func (p *webPods) received() int64 { return int64(len(p.requests())) }

func TestCallsThatWaitForTheirPodShedNothing(t *testing.T) {
	t.Parallel()
	const polls = 200
	var waiting sync.WaitGroup
	waiting.Add(polls)
	pod := illness{http: func(int64, http.ResponseWriter, *http.Request) { waiting.Done(); waiting.Wait() }}.start(t)
	pod.ill.Store(true)
	s := throughPair.importsWithoutStalls(t, httpExport{pods: []string{pod.address},
		rooms: map[federation.ClusterName]*admission.Room{"eu-west": slowRoom(t, 100*time.Millisecond), "us-east": slowRoom(t, 100*time.Millisecond)}})
	var f flood
	var clients sync.WaitGroup
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range polls {
		clients.Go(func() { f.post(ctx, &http.Transport{DisableKeepAlives: true}, s.address) })
	}
	if clients.Wait(); f.served.Load() != polls {
		t.Errorf("of %d long polls, %d were refused and %d have broken", polls, f.refused.Load(), f.broken.Load())
		waiting.Add(int(pod.calls.Load()) - polls)
	}
}

// A gateway that reads an answer late cannot tell that from a late answer, so here the pod is late in its place.
func TestALateGatewayBlamesNobodyAndStillLeavesAFailingCluster(t *testing.T) {
	t.Parallel()
	together(t, map[string]federation.ClusterName{"the caller's": "eu-west", "the exporter's": "us-east"}, func(t *testing.T, short federation.ClusterName) {
		var fails atomic.Bool
		lateOrFailing := illness{http: func(n int64, w http.ResponseWriter, r *http.Request) {
			if fails.Load() {
				failsRequests.http(n, w, r)
			} else {
				linger(r.Context(), 1500*time.Millisecond)
			}
		}}
		room := slowRoom(t, 700*time.Millisecond)
		b := throughPair.brownout(t, lateOrFailing, httpExport{rooms: map[federation.ClusterName]*admission.Room{short: room}})
		// The room is late in real time. By a clock that leaves out stalls, clients would wait for longer than that excuses.
		b.load(t, func(ctx context.Context, b *brownout, _ int64) {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			b.post(ctx, "/graphql", time.Second)
		})
		b.split(t, 50)
		b.near.ill.Store(true)
		if far := b.split(t, 150); far > 0 || b.evidence().Cluster != "" {
			t.Fatalf("%d calls have moved, and the evidence is %+v", far, b.evidence())
		}
		if answers := b.consumer.gw.Report().Requests[port]["us-east"].Answers; short == b.consumer.cluster && answers[federation.AnswerAbandoned] > 0 {
			t.Errorf("drains and rollouts would see the answers %v", answers)
		}
		fails.Store(true)
		b.await(t, "move", func() bool { return b.evidence().Moved == 1000 })
		if room.Lag() == 0 {
			t.Error("the gateway was not late")
		}
	})
}

// Under a CPU limit a gateway is late by a part of the quota's period, even at half load.
func TestAGatewayUnderAQuotaLeavesAClusterThatHangs(t *testing.T) {
	t.Parallel()
	rooms := map[federation.ClusterName]*admission.Room{"eu-west": slowRoom(t, 90*time.Millisecond), "us-east": slowRoom(t, 90*time.Millisecond)}
	b := throughPair.brownout(t, hangsOnRequests, httpExport{rooms: rooms})
	b.near.ill.Store(true)
	b.load(t, posts(1500*time.Millisecond))
	b.await(t, "move", func() bool { return b.evidence().Moved == 1000 })
}

func TestAnOverloadedExporterSpillsToItsStandby(t *testing.T) {
	t.Parallel()
	near, far := startWebPods(t, "near", 1), startWebPods(t, "far", 1)
	s := throughPair.importsWithoutStalls(t, httpExport{pods: near.addresses, spare: far.addresses,
		rooms: map[federation.ClusterName]*admission.Room{"us-east": slowRoom(t, 250*time.Millisecond)}})
	f := s.flood(t, http1, true)
	await(t, "100 calls at the standby", func() bool { return far.received() >= 100 })
	f.stop()
	if f.refused.Load()+f.broken.Load() > 0 || near.received()+far.received() != f.served.Load() {
		t.Errorf("%d calls were refused, %d have broken and %d were served; the pods have seen %d and %d", f.refused.Load(), f.broken.Load(), f.served.Load(), near.received(), far.received())
	}
	if slices.ContainsFunc(s.consumer.gw.Report().Degraded, func(d table.DegradedTarget) bool { return d.Moved > 0 }) {
		t.Errorf("the exporter is held against its pods: %+v", s.consumer.gw.Report().Degraded)
	}
}
