//go:build bench

package failoverbench

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"
)

// verdict says what is asked of a workload.
type verdict int

const (
	// leaves: calls are good again soon after the onset, because they go to the second region, and they return after the cure.
	leaves verdict = iota
	// alsoLeaves is the same, for the workloads that are left out of the figures that have a goal.
	alsoLeaves
	// staysGood: calls are good again soon after the onset, wherever they go.
	staysGood
	// succeeds: calls do not fail, however long they take.
	succeeds
	// stays: calls go to the first region throughout.
	stays
	// splits: each region keeps a steady share.
	splits
	// bounded: pods get few more requests than clients have sent.
	bounded
	// failsFew: few calls fail from the onset to the full return. Both systems have the same checks and retries.
	failsFew
)

// workload is a service, its clients, and what becomes of its pods at the onset.
type workload struct {
	name    string
	verdict verdict
	// tcp leaves the port's appProtocol out. Its clients open a connection for each call.
	tcp bool
	// pool makes them keep that many connections instead.
	pool int
	// exporters are the clusters with pods, the preferred one first. The default is the first and the second region.
	exporters []string
	// policy has the fields of a RoutingPolicy, if there is one.
	policy string
	// checked gives the exports a health check, which with blind always passes.
	checked, blind bool
	// call makes up the next call of the clients. The default is a GET of /.
	call func() call
	// illness befalls the preferred cluster's pods or, with everywhere, all.
	illness    illness
	everywhere bool
}

// call is one request of a client.
type call struct {
	method, path string
	// other: it comes from a second client address.
	other bool
	// timeout is when the client gives up; the default is clientTimeout.
	timeout time.Duration
	// oneWay: the client goes on writing until its timeout, and expects no answer.
	oneWay bool
	// invalid: pods answer it with 500.
	invalid bool
}

// illness is what a pod does before it answers. It returns false if no answer is to follow.
type illness func(p *pod, w http.ResponseWriter, r *http.Request) bool

const (
	clientTimeout = 3 * time.Second
	longTimeout   = 15 * time.Second

	inOrder          = "regions: [us-east, us-west, eu-west]"
	latencyObjective = "objectives: {latencyP99: 800ms}"
	anySymptom       = "degraded: Move"
	errorObjective   = "objectives: {availability: 99.9%}"
)

var (
	// podWorkloads differ only in what pods and clients do, so they run at the same time.
	podWorkloads = []workload{
		{name: "hang-http", illness: hangs},
		{name: "hang-tcp", tcp: true, illness: hangs},
		{name: "slow", policy: latencyObjective, illness: takesTwoSeconds},
		{name: "fifth-fails", policy: errorObjective, illness: fails(0.2, http.StatusInternalServerError)},
		{name: "one-caller", call: always(call{method: http.MethodPost, path: "/graphql"}), illness: fails(1, http.StatusInternalServerError)},
		{name: "checked-tcp", tcp: true, checked: true, illness: fails(1, http.StatusInternalServerError)},

		{name: "slow-no-policy", verdict: stays, illness: takesTwoSeconds},
		{name: "slow-move", policy: anySymptom, verdict: alsoLeaves, illness: takesTwoSeconds},
		{name: "local-hang", verdict: alsoLeaves, exporters: []string{consumer, first}, illness: hangs},
		{name: "local-reset-tcp", verdict: alsoLeaves, tcp: true, exporters: []string{consumer, first}, illness: resets},

		{name: "long-polls", verdict: stays, call: longPoll},
		{name: "long-polls-tcp", verdict: stays, tcp: true, call: longPoll},
		{name: "streams", verdict: stays, call: always(call{path: "/stream?count=4&ms=1000", timeout: longTimeout})},
		{name: "one-way-tcp", verdict: stays, tcp: true, call: always(call{path: sinkPath, oneWay: true})},
		{name: "slow-report", verdict: stays, call: oneIn(10, call{path: "/slow?ms=5000", timeout: longTimeout})},
		{name: "slow-report-objective", verdict: stays, policy: latencyObjective, call: oneIn(10, call{path: "/slow?ms=5000", timeout: longTimeout})},
		{name: "cancels", verdict: stays, call: oneIn(3, call{path: "/slow?ms=2500", other: true, timeout: 1200 * time.Millisecond})},
		{name: "bad-requests", verdict: stays, call: oneIn(4, call{other: true, invalid: true})},
		{name: "all-hang", verdict: stays, everywhere: true, illness: hangs},
		{name: "all-slow", verdict: stays, policy: latencyObjective, everywhere: true, illness: takesTwoSeconds},
		{name: "all-fifth-fails", verdict: stays, policy: errorObjective, everywhere: true, illness: fails(0.2, http.StatusInternalServerError)},

		// Clients make 20 calls a second. A region of two pods then serves 14, or 9.
		{name: "overload-either", policy: anySymptom, verdict: splits, everywhere: true, illness: servesPerSecond(7)},
		{name: "overload-both", policy: anySymptom, verdict: splits, everywhere: true, illness: servesPerSecond(4.5)},
	}
	retryWorkloads = []workload{
		{name: "all-503", verdict: bounded, exporters: []string{first, second, consumer}, policy: inOrder, everywhere: true, illness: fails(1, http.StatusServiceUnavailable)},
	}
	lossWorkloads = []workload{
		{name: "loss-http", policy: inOrder},
		{name: "loss-tcp", tcp: true, policy: inOrder},
	}
	longLinkWorkloads = []workload{
		{name: "long-link-http", verdict: succeeds, exporters: []string{first}},
		{name: "long-link-tcp", verdict: succeeds, tcp: true, exporters: []string{first}},
	}
	cutOffWorkloads = []workload{
		{name: "cut-off-gateway-http", verdict: staysGood},
		{name: "cut-off-gateway-tcp", verdict: staysGood, tcp: true},
	}
)

func (w workload) clusters() []string {
	if w.exporters == nil {
		return []string{first, second}
	}
	return w.exporters
}

func (w workload) preferred() string { return w.clusters()[0] }

func always(c call) func() call { return func() call { return c } }

// oneIn makes a call at random, one time in so many, among quick GETs.
func oneIn(many int, c call) func() call {
	return func() call {
		if rand.N(many) == 0 {
			return c
		}
		return call{}
	}
}

// longPoll is answered after up to 8 s.
func longPoll() call {
	return call{path: fmt.Sprint("/slow?ms=", rand.N(8000)), timeout: longTimeout}
}

func hangs(_ *pod, _ http.ResponseWriter, r *http.Request) bool {
	_, _ = io.Copy(io.Discard, r.Body) // or net/http does not notice that the client has gone
	<-r.Context().Done()
	panic(http.ErrAbortHandler) // a return would answer with 200
}

func takesTwoSeconds(_ *pod, _ http.ResponseWriter, r *http.Request) bool {
	work(r.Context(), 2*time.Second)
	return true
}

func fails(share float64, status int) illness {
	return func(_ *pod, w http.ResponseWriter, _ *http.Request) bool {
		if rand.Float64() >= share {
			return true
		}
		w.WriteHeader(status)
		return false
	}
}

func resets(_ *pod, w http.ResponseWriter, _ *http.Request) bool {
	if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
		_ = conn.(interface{ SetLinger(int) error }).SetLinger(0)
		_ = conn.Close()
	}
	return false
}

// servesPerSecond serves one request at a time, in the order of arrival. A health check waits its turn, but costs nothing.
func servesPerSecond(rate float64) illness {
	return func(p *pod, _ http.ResponseWriter, r *http.Request) bool {
		select {
		case p.worker <- struct{}{}:
			defer func() { <-p.worker }()
		case <-r.Context().Done():
			panic(http.ErrAbortHandler)
		}
		if r.URL.Path != healthPath {
			work(r.Context(), time.Duration(float64(time.Second)/rate))
		}
		return true
	}
}

// work takes its time, and ends the request without an answer if the client goes meanwhile.
func work(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
		panic(http.ErrAbortHandler)
	}
}
