//go:build bench

package gateway_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// A workload is well for stayingWell, and ill for stayingIll. Bad calls count from stayingGrace after the onset.
const stayingWell, stayingIll, stayingGrace = 15 * time.Second, 80 * time.Second, 10 * time.Second

// stayingCall is a request at one of a cluster's three pods, after the onset.
type stayingCall struct {
	*http.Request
	pod   int
	nth   int64 // in its cluster
	since time.Duration
}

// stayingFlaw gives the calls that it strikes a status after a time.
type stayingFlaw struct {
	status  int
	took    time.Duration
	strikes func(stayingCall) bool // nil is all
}

type stayingWorkload struct {
	preferred, standby stayingFlaw
	every, deadline    time.Duration
	p99                time.Duration // the policy's objective
	posts, searches    float64
	// The goals, in percent. Without mostBad, the goal is within 3 points of staying.
	mostBad, mostMoved float64
}

// TestBenchStaying runs each workload on real gateways, with degraded: Report and with the default.
func TestBenchStaying(t *testing.T) {
	const ok, failed, quick, forever = http.StatusOK, http.StatusInternalServerError, time.Millisecond, time.Hour
	post := func(c stayingCall) bool { return c.Method == http.MethodPost }
	t.Run("four-workers", benchFourWorkers)
	onePod := func(c stayingCall) bool { return c.pod == 0 }
	for name, w := range map[string]stayingWorkload{
		"slow-404": {preferred: stayingFlaw{ok, 1500 * time.Millisecond, nil}, standby: stayingFlaw{http.StatusNotFound, quick, nil}},
		"deploy-401": {preferred: stayingFlaw{ok, 1300 * time.Millisecond, func(c stayingCall) bool { return c.since < 10*time.Second }},
			standby: stayingFlaw{http.StatusUnauthorized, quick, nil}},
		"search-read-only": {preferred: stayingFlaw{failed, quick, func(c stayingCall) bool { return c.URL.Path == "/search" }},
			standby: stayingFlaw{failed, quick, post}, posts: 0.4, searches: 0.15},
		"hang-cold": {preferred: stayingFlaw{ok, forever, nil}, standby: stayingFlaw{ok, 2 * time.Second, func(c stayingCall) bool { return c.nth <= 60 }},
			deadline: time.Second, mostBad: 10},
		"slow-700ms":   {preferred: stayingFlaw{ok, 700 * time.Millisecond, nil}, deadline: 500 * time.Millisecond, p99: 500 * time.Millisecond, mostBad: 10},
		"writes-fail":  {preferred: stayingFlaw{failed, quick, post}, posts: 0.05, mostBad: 2.5},
		"hang-quiet":   {preferred: stayingFlaw{ok, forever, nil}, every: time.Second, mostBad: 15},
		"flaps":        {preferred: stayingFlaw{failed, quick, func(c stayingCall) bool { return c.since%(25*time.Second) < 8*time.Second }}},
		"one-pod-hung": {preferred: stayingFlaw{ok, forever, onePod}, mostBad: 2, mostMoved: 2},
		"one-pod-429":  {preferred: stayingFlaw{http.StatusTooManyRequests, quick, onePod}, mostBad: 2, mostMoved: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			staying, moving := w.start(t, true), w.start(t, false)
			stay, got := <-staying, <-moving
			fmt.Printf("%-17s bad %5.1f %% with Report, %5.1f %% by default; %5.1f %% moved, %d changes of region\n", name, stay.bad, got.bad, got.moved, got.changes)
			if got.bad > cmp.Or(w.mostBad, stay.bad+3) || got.moved > cmp.Or(w.mostMoved, 100) || got.changes > 3 {
				t.Error("a goal is missed")
			}
		})
	}
}

// benchFourWorkers measures the time that workers lose to a hang if each waits up to 10 s for its answer.
func benchFourWorkers(t *testing.T) {
	t.Parallel()
	const workers, timeout, until = 4, 10 * time.Second, 90 * time.Second
	b := &brownout{near: hangsOnRequests.start(t), far: hangsOnRequests.start(t), client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
	b.httpImport = throughPair.imports(t, httpExport{pods: []string{b.near.address}, spare: []string{b.far.address}, degraded: byDefault})
	t.Cleanup(b.client.CloseIdleConnections)
	onset := time.Now().Add(stayingWell)
	time.AfterFunc(stayingWell, func() { b.near.ill.Store(true) })
	var all sync.WaitGroup
	var lost atomic.Int64
	for range workers {
		all.Go(func() {
			for began := time.Since(onset); began < until; began = time.Since(onset) {
				if b.post(t.Context(), "/", timeout); time.Since(onset)-began >= timeout {
					lost.Add(int64(max(0, min(began+timeout, until)-max(began, stayingGrace))))
				}
				linger(t.Context(), 20*time.Millisecond)
			}
		})
	}
	all.Wait()
	percent := 100 * float64(lost.Load()) / float64(workers*(until-stayingGrace))
	if fmt.Printf("%-17s bad %5.1f %% of their time by default\n", "four-workers", percent); percent > 25 {
		t.Error("a goal is missed")
	}
}

// pods starts a cluster's pods, which count their calls from the onset on.
func (f stayingFlaw) pods(t *testing.T, onset *atomic.Pointer[time.Time], calls *atomic.Int64) (addresses []string) {
	t.Helper()
	for pod := range 3 {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status, took := http.StatusOK, 20*time.Millisecond
			if since := time.Since(*onset.Load()); since >= 0 {
				if c := (stayingCall{r, pod, calls.Add(1), since}); f.status != 0 && (f.strikes == nil || f.strikes(c)) {
					status, took = f.status, f.took
				}
			}
			linger(r.Context(), took)
			w.WriteHeader(status)
		}))
		t.Cleanup(func() { _ = server.Config.Close() })
		addresses = append(addresses, server.Listener.Addr().String())
	}
	return addresses
}

type stayingResult struct {
	bad, moved float64
	changes    int
}

// start returns a channel that gets one result.
func (w stayingWorkload) start(t *testing.T, report bool) <-chan stayingResult {
	t.Helper()
	var onset atomic.Pointer[time.Time]
	var near, far, counted, bad atomic.Int64
	b := &brownout{client: &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
	t.Cleanup(b.client.CloseIdleConnections)
	b.httpImport = throughPair.imports(t, httpExport{pods: w.preferred.pods(t, &onset, &near), spare: w.standby.pods(t, &onset, &far),
		degraded: federation.DegradedPolicy{Off: report, FailuresOnly: true, Objectives: federation.Objectives{LatencyP99: w.p99}}})
	onset.Store(new(time.Now().Add(stayingWell)))
	result := make(chan stayingResult, 1)
	go func() {
		var calls sync.WaitGroup
		changes, tick := 0, time.Tick(cmp.Or(w.every, 50*time.Millisecond))
		for since := -stayingWell; since < stayingIll; since = (<-tick).Sub(*onset.Load()) {
			if away := b.evidence().Moved > 0; away == (changes%2 == 0) {
				changes++
			}
			calls.Go(func() {
				if good := w.call(t, b); since >= stayingGrace {
					if counted.Add(1); !good {
						bad.Add(1)
					}
				}
			})
		}
		calls.Wait()
		result <- stayingResult{100 * float64(bad.Load()) / float64(counted.Load()), 100 * float64(far.Load()) / float64(near.Load()+far.Load()), changes}
	}()
	return result
}

func (w stayingWorkload) call(t *testing.T, b *brownout) (good bool) {
	t.Helper()
	method, path, began := http.MethodGet, "/", time.Now()
	if drawn := rand.Float64(); drawn < w.posts {
		method = http.MethodPost
	} else if drawn < w.posts+w.searches {
		path = "/search"
	}
	req, _ := http.NewRequestWithContext(t.Context(), method, "http://"+b.address+path, http.NoBody)
	res, err := b.client.Do(req)
	if err != nil {
		return false
	}
	_ = res.Body.Close()
	return res.StatusCode == http.StatusOK && time.Since(began) <= cmp.Or(w.deadline, b.client.Timeout)
}
