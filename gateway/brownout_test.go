package gateway_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

var (
	hangsOnRequests = illness{http: func(_ int64, _ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }}
	failsRequests   = illness{http: func(_ int64, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }}
	hangsOnBytes    = illness{tcp: func(ctx context.Context, _ net.Conn) { linger(ctx, 5*time.Second) }}
	resets          = illness{tcp: func(_ context.Context, c net.Conn) { _, _ = c.Read(make([]byte, 1)); tunnel.Reset(c) }}
)

func takes(d time.Duration) illness {
	return illness{http: func(_ int64, _ http.ResponseWriter, r *http.Request) { linger(r.Context(), d) }}
}

// onPath is ill only for requests with the path /odd.
func onPath(i illness) illness {
	return illness{http: func(n int64, w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/odd" {
			i.http(n, w, r)
		}
	}}
}

// everyFourth sends every fourth request to /odd, with a timeout of its own.
func everyFourth(timeout time.Duration) caller {
	return func(ctx context.Context, b *brownout, n int64) {
		if n%4 == 0 {
			b.post(ctx, "/odd", timeout)
		} else {
			b.post(ctx, "/", time.Minute)
		}
	}
}

// together runs three subtests at a time. They mostly wait, but more of them would starve each other under the race detector.
func together[T any](t *testing.T, cases map[string]T, test func(*testing.T, T)) {
	var all errgroup.Group
	all.SetLimit(3)
	for name, c := range cases {
		all.Go(func() error {
			t.Run(name, func(t *testing.T) { test(t, c) })
			return nil
		})
	}
	_ = all.Wait() // no function fails
}

func TestAnIllClusterIsLeft(t *testing.T) {
	t.Parallel()
	type row struct {
		at      placement
		illness illness
		call    caller
		policy  federation.Objectives
		symptom federation.Symptom
	}
	const failed, abandoned, slow = federation.SymptomFailed, federation.SymptomAbandoned, federation.SymptomSlow
	closes := illness{tcp: func(_ context.Context, c net.Conn) { _, _ = c.Read(make([]byte, 1)) }}
	deaf := illness{http: func(_ int64, _ http.ResponseWriter, _ *http.Request) { linger(t.Context(), 5*time.Second) }}
	fifth := illness{http: func(n int64, w http.ResponseWriter, r *http.Request) {
		if n%5 == 0 {
			failsRequests.http(n, w, r)
		}
	}}
	stalls := illness{http: func(_ int64, w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "10")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}}
	together(t, map[string]row{
		"requests hang":          {at: throughPair, illness: hangsOnRequests, call: posts(1500 * time.Millisecond), symptom: abandoned},
		"local requests hang":    {at: ownCluster, illness: deaf, call: posts(500 * time.Millisecond), symptom: abandoned},
		"bodies stall":           {at: throughPair, illness: stalls, call: posts(time.Minute), symptom: slow},
		"connections hang":       {at: throughPair, illness: hangsOnBytes, call: connects(1500 * time.Millisecond), symptom: abandoned},
		"local connections hang": {at: ownCluster, illness: hangsOnBytes, call: connects(500 * time.Millisecond), symptom: abandoned},
		"answers are slow":       {at: throughPair, illness: takes(1500 * time.Millisecond), call: posts(time.Minute), symptom: slow},
		"an objective is missed": {at: throughPair, illness: takes(700 * time.Millisecond), call: posts(time.Minute), symptom: slow, policy: federation.Objectives{LatencyP99: 500 * time.Millisecond}},
		"a fifth fail":           {at: throughPair, illness: fifth, call: posts(time.Minute), symptom: failed},
		"one caller's one path":  {at: throughPair, illness: failsRequests, call: posts(time.Minute), symptom: failed},
		"one path fails":         {at: ownCluster, illness: onPath(failsRequests), call: everyFourth(time.Minute), symptom: failed},
		"pods reset":             {at: throughPair, illness: resets, call: connects(time.Minute), symptom: failed},
		"local pods reset":       {at: ownCluster, illness: resets, call: connects(time.Minute), symptom: failed},
		"pods close":             {at: throughPair, illness: closes, call: connects(time.Minute), symptom: failed},
	}, func(t *testing.T, c row) {
		b := c.at.brownout(t, c.illness, httpExport{degraded: federation.DegradedPolicy{Objectives: c.policy}})
		b.near.ill.Store(true)
		b.load(t, c.call)
		b.await(t, "move with the symptom "+string(c.symptom), func() bool {
			d := b.evidence()
			return d.Moved == 1000 && d.Other == "us-west" && d.Symptom == c.symptom && d.Here > d.There
		})
		// While this process stalls, its paths are suspect, and a suspect path comes after a degraded cluster.
		b.await(t, "38 of 40 calls at the cluster that is well", func() bool { return b.split(t, 40) >= 38 })
	})
}

func TestACuredClusterIsRejoined(t *testing.T) {
	t.Parallel()
	b := throughPair.brownout(t, hangsOnRequests, httpExport{configure: func(c *gateway.Config) {
		c.Resilience.Proof, c.Resilience.Ramp = time.Second, time.Second
	}})
	b.near.ill.Store(true)
	// Calls that are slow instead of abandoned would make a starved spare look overloaded, and a split ends only after a minute.
	b.load(t, posts(500*time.Millisecond))
	b.await(t, "move", func() bool { return b.evidence().Moved == 1000 })
	b.near.ill.Store(false)
	b.await(t, "return", func() bool { return b.evidence() == table.DegradedTarget{} })
	b.await(t, "40 calls in a row at the cured cluster", func() bool { return b.split(t, 40) == 0 })
}

func TestHarmlessCallsMoveNothing(t *testing.T) {
	t.Parallel()
	type workload struct {
		everywhere illness
		call       caller
	}
	streams := illness{http: func(_ int64, w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}}
	together(t, map[string]workload{
		"long polls":                {takes(2500 * time.Millisecond), posts(time.Minute)},
		"long polls that time out":  {hangsOnRequests, posts(1500 * time.Millisecond)},
		"streams":                   {streams, posts(1500 * time.Millisecond)},
		"a one-way protocol":        {illness{tcp: func(_ context.Context, c net.Conn) { _, _ = io.Copy(io.Discard, c) }}, connects(1500 * time.Millisecond)},
		"a slow report":             {onPath(takes(1500 * time.Millisecond)), everyFourth(time.Minute)},
		"a client that cancels":     {onPath(hangsOnRequests), everyFourth(200 * time.Millisecond)},
		"one client's bad requests": {onPath(failsRequests), everyFourth(time.Minute)},
		"all are equally ill":       {failsRequests, posts(time.Minute)},
	}, func(t *testing.T, c workload) {
		b := throughPair.brownout(t, c.everywhere, httpExport{})
		b.near.ill.Store(true)
		b.far.ill.Store(true)
		b.load(t, c.call)
		// The first comparison takes a few calls, and a second one may follow if the first had few samples.
		if far := b.split(t, 160); far > 12 || b.evidence().Moved > 0 {
			t.Errorf("%d of 160 calls have moved; the evidence is %+v", far, b.evidence())
		}
	})
}

// A client that leaves has been failed if the service is known to answer and has stopped.
func TestAHangIsReportedWhereNothingMayMove(t *testing.T) {
	t.Parallel()
	type row struct {
		illness illness
		call    func(timeout time.Duration) caller
		export  httpExport
	}
	off := httpExport{degraded: federation.DegradedPolicy{Off: true}}
	together(t, map[string]row{
		"requests":    {hangsOnRequests, posts, off},
		"connections": {hangsOnBytes, connects, off},
		"affinity":    {hangsOnRequests, posts, httpExport{affinity: true}},
	}, func(t *testing.T, c row) {
		b := throughPair.brownout(t, c.illness, c.export)
		// The service is known to answer only after many answers in a row, so no client gives up before the illness.
		var answered atomic.Int64
		b.load(t, func(ctx context.Context, b *brownout, n int64) {
			if b.near.ill.Load() {
				c.call(500*time.Millisecond)(ctx, b, n)
				return
			}
			c.call(time.Minute)(ctx, b, n)
			answered.Add(1)
		})
		b.await(t, "answers", func() bool { return answered.Load() >= 60 })
		b.near.ill.Store(true)
		b.await(t, "failures in the report", func() bool {
			r := b.consumer.gw.Report()
			return r.Calls[port].Failed >= 40 && r.Requests[port]["us-east"].Failed >= 40
		})
		if d := b.evidence(); d.Symptom != federation.SymptomAbandoned || d.Other != "" || d.Moved != 0 || b.far.calls.Load() > 0 {
			t.Errorf("%d calls have moved; the evidence is %+v", b.far.calls.Load(), d)
		}
	})
}

func TestRetriesInOtherClustersStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	near, far := startWebPods(t, "near", 1), startWebPods(t, "far", 2)
	near.answerAll(http.StatusServiceUnavailable)
	far.answerAll(http.StatusServiceUnavailable)
	c := throughPair.importsWithoutStalls(t, httpExport{pods: near.addresses, spare: far.addresses, configure: func(c *gateway.Config) { c.Resilience.RetryMin = 0 }}).client(t, http1)
	const requests = 300
	for range requests {
		c.get(t, "/").wantStatus(t, http.StatusServiceUnavailable)
	}
	if got := len(near.requests()) + len(far.requests()); got > requests*125/100 || got < requests*110/100 {
		t.Errorf("%d requests have become %d, want a fifth more", requests, got)
	}
}

func TestAnIllPodIsLeft(t *testing.T) {
	t.Parallel()
	type row struct {
		at      placement
		illness illness
		call    caller
	}
	// It reacts to a probe, as a server does whose dependency hangs.
	mute := illness{tcp: func(_ context.Context, c net.Conn) { _, _ = io.Copy(io.Discard, c) }}
	together(t, map[string]row{
		"requests hang":       {throughPair, hangsOnRequests, posts(300 * time.Millisecond)},
		"local requests fail": {ownCluster, failsRequests, posts(time.Minute)},
		"connections hang":    {throughPair, mute, connects(300 * time.Millisecond)},
		"local resets":        {ownCluster, resets, connects(time.Minute)},
	}, func(t *testing.T, c row) {
		b := c.at.brownout(t, c.illness, httpExport{degraded: federation.DegradedPolicy{Off: true}})
		b.setPods(t, b.near.address, b.far.address)
		b.near.ill.Store(true)
		b.load(t, c.call)
		b.await(t, "58 of 60 calls at the pod that is well", func() bool { return b.split(t, 60) >= 58 })
	})
}

func TestRequestsWhosePodDiesGoElsewhereWithoutBudget(t *testing.T) {
	t.Parallel()
	const requests = 20
	dies := illness{http: func(_ int64, _ http.ResponseWriter, r *http.Request) {
		linger(r.Context(), 1200*time.Millisecond)
		panic(http.ErrAbortHandler)
	}}
	b := throughPair.brownout(t, dies, httpExport{configure: func(c *gateway.Config) { c.Resilience.RetryMin, c.Resilience.RetryPercent = 0, 0 }})
	b.near.ill.Store(true)
	var all sync.WaitGroup
	for range requests {
		all.Go(func() { b.once(t, http1, http.MethodGet, "/") })
	}
	if all.Wait(); b.far.calls.Load() != requests {
		t.Errorf("%d of %d requests were served elsewhere", b.far.calls.Load(), requests)
	}
}
