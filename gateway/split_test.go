package gateway_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway"
)

// actingPod does what a request's path says. Its delay is in real time, as are the times that gateways measure.
func actingPod(t *testing.T) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch r.URL.Path {
		case "/slow":
			<-time.After(time.Second)
		case "/hang":
			<-r.Context().Done()
		case "/fail":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/reset":
			panic(http.ErrAbortHandler)
		}
	}))
	server.Config.BaseContext, server.Config.Protocols = func(net.Listener) context.Context { return t.Context() }, new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(func() { _ = server.Config.Close() })
	return server.Listener.Addr().String()
}

func (s *httpImport) awaitSplit(t *testing.T, what string, ok func(table.Split) bool) (split table.Split) {
	t.Helper()
	await(t, what, func() bool { split = s.reported(port).Split; return ok(split) })
	return split
}

// atLeast counts the times that may be so long.
func atLeast(times table.Times, d time.Duration) (n uint32) {
	for bucket, count := range times {
		if table.BucketTime(bucket) >= d-d/10 {
			n += count
		}
	}
	return n
}

func TestAPodsTimeIsThePods(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.importsWithoutStalls(t, httpExport{pods: []string{actingPod(t)}})
		s.once(t, v, http.MethodGet, "/slow").wantStatus(t, http.StatusOK)
		got := s.awaitSplit(t, "a timed try", func(s table.Split) bool { return s.Pod.Total() == 1 })
		if atLeast(got.Pod, time.Second/2) != 1 || got.Untold+got.Unanswered+got.Tries.Total() > 0 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestAClientsSlowUploadIsNobodysTime(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		const pause = 4 * time.Second
		s := at.importsWithoutStalls(t, httpExport{pods: []string{actingPod(t)}})
		rest, upload := io.Pipe()
		defer time.AfterFunc(pause, func() { _ = upload.Close() }).Stop()
		s.client(t, v).post(t, io.MultiReader(strings.NewReader("x"), rest)).wantStatus(t, http.StatusOK)
		got := s.awaitSplit(t, "a timed try", func(s table.Split) bool { return s.Pod.Total() == 1 })
		if atLeast(got.Pod, pause/2)+atLeast(got.Link, pause/2)+atLeast(got.Gateways, pause/2) > 0 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestAPodsTimeIsUnknownOnAConnectionOfTheClientsOwn(t *testing.T) {
	t.Parallel()
	s := throughPair.importsWithoutStalls(t, httpExport{pods: []string{actingPod(t)}, appProtocol: "tcp"})
	s.once(t, http1, http.MethodGet, "/").wantStatus(t, http.StatusOK)
	if got := s.awaitSplit(t, "a timed try", func(s table.Split) bool { return s.Link.Total() > 0 }); got.Pod.Total() > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestFailuresAreCountedByWhoMadeThem(t *testing.T) {
	t.Parallel()
	type row struct {
		method, path string
		export       httpExport
		noPod        bool
		// tries is the least number of failed ones; the call fails once.
		tries, unanswered uint32
	}
	together(t, map[string]row{
		"a status":            {method: http.MethodPost, path: "/fail", tries: 1},
		"a status, retried":   {method: http.MethodGet, path: "/fail", tries: 2},
		"a reset":             {method: http.MethodPost, path: "/reset", tries: 1},
		"no pod":              {method: http.MethodPost, path: "/", noPod: true, tries: 1},
		"a policy's time out": {method: http.MethodPost, path: "/hang", export: httpExport{policy: federation.HTTPPolicy{Timeout: 7 * time.Second}}, tries: 1, unanswered: 1},
	}, func(t *testing.T, c row) {
		if !c.noPod {
			c.export.pods = []string{actingPod(t)}
		}
		s := throughPair.importsWithoutStalls(t, c.export)
		s.once(t, http1, c.method, c.path)
		got := s.awaitSplit(t, "a failed call", func(s table.Split) bool { return s.Calls.Total() > 0 })
		if got.Calls != (table.Failures{table.SourcePod: 1}) || got.Tries[table.SourcePod] < c.tries || got.Unanswered != c.unanswered {
			t.Errorf("calls %v, tries %v, unanswered %d", got.Calls, got.Tries, got.Unanswered)
		}
	})
}

func TestACallerThatLeavesIsNoFailure(t *testing.T) {
	t.Parallel()
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.importsWithoutStalls(t, httpExport{pods: []string{actingPod(t)}})
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetHTTP1(v == http1)
		transport.Protocols.SetUnencryptedHTTP2(v == h2c)
		defer transport.CloseIdleConnections()
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.address+"/hang", nil) // the address is valid
		if response, err := (&http.Client{Transport: transport, Timeout: 7 * time.Second}).Do(request); err == nil {
			_ = response.Body.Close()
			t.Fatal("the pod has answered")
		}
		got := s.awaitSplit(t, "an unanswered try", func(s table.Split) bool { return s.Unanswered == 1 })
		if got.Calls.Total() > got.Calls[table.SourceCaller] || got.Tries.Total() > 0 {
			t.Errorf("calls %v, tries %v", got.Calls, got.Tries)
		}
	})
}

// One suspicion, which may be wrong, moves all requests that wait at hung pods or poll.
func TestRequestsThatASuspicionTakesFromTheirPodsAreNoFailuresOfTheLink(t *testing.T) {
	t.Parallel()
	inParallel(t, []httpVersion{http1, h2c}, func(t *testing.T, v httpVersion) {
		const waiting = 8
		silent := new(cable)
		s := throughPair.importsWithoutStalls(t, httpExport{pods: []string{actingPod(t)}, spare: []string{httpPod(t, "spare")}, cable: silent,
			configure: func(c *gateway.Config) { c.AttemptMin = 2 * time.Second }})
		var calls sync.WaitGroup
		get := func() { s.once(t, v, http.MethodGet, "/hang").wantStatus(t, http.StatusOK) }
		for range waiting {
			calls.Go(get)
		}
		await(t, "the requests' acceptance", func() bool { return s.consumer.count(t, "causeway_egress_attempts_total", "accepted") >= waiting })
		silent.cut.Store(true)
		calls.Go(get) // its overdue acceptance makes the path suspect
		calls.Wait()
		if got := s.awaitSplit(t, "all answers", func(s table.Split) bool { return s.Pod.Total() > waiting }); got.Tries[table.SourceLink] != 1 {
			t.Errorf("the failed tries are %v, want one of the link's", got.Tries)
		}
	})
}

func TestBytesCountForRetriesAndMirrors(t *testing.T) {
	t.Parallel()
	const metric, size = "causeway_gateway_cross_cluster_bytes_total", 8000
	s := throughPair.routed(t)
	backend, mirror := s.backend(t, "backend"), s.backend(t, "mirror")
	rule := httprule.Rule{Name: "all", Backends: backend.only()}
	rule.Filters = mirror.mirror()
	s.setRules(t, rule)
	s.client(t, http1).post(t, strings.NewReader(strings.Repeat("x", size))).wantStatus(t, http.StatusOK)
	for _, pod := range []*routePod{backend, mirror} {
		await(t, "the bytes of "+pod.port.String(), func() bool {
			sent := s.sum(t, metric, pod.port.String(), "out")
			return sent >= size && sent <= 1.05*size
		})
	}

	retried := &routedImport{httpImport: throughPair.importsWithoutStalls(t, httpExport{pods: []string{actingPod(t)}})}
	retried.client(t, http1).ask(t, http.MethodGet, "/fail", http.Header{"Padding": {strings.Repeat("x", size)}})
	if sent := retried.sum(t, metric, "out"); sent < 2*size {
		t.Errorf("%.0f bytes are counted for a request of %d that was retried", sent, size)
	}
}
