//go:build bench

package failoverbench

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/e2e/echo"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	healthPath = "/healthz"
	// sinkPath makes a pod read until the client closes, and write nothing.
	sinkPath = "/sink"

	callHeader, invalidHeader = "Call", "Invalid"

	// pools is how many pools of kept connections a client has. With one, a single gateway could get every call.
	pools = 4
	// maxDials bounds a deployment's dials under way. Each holds a thread, and on a busy machine thousands
	// of those would starve the link emulator that they wait for.
	maxDials = 8
)

// dialFunc opens a connection to one of the caller's proxies, from the first or the other client address.
type dialFunc func(ctx context.Context, other bool) (net.Conn, error)

// deployment is a workload's pods and clients for one system. The systems share none, so that neither's
// retries and checks load the other's pods.
type deployment struct {
	workload
	system string
	port   int // of the pods, and of haproxy
	dial   dialFunc
	dials  *semaphore.Weighted
	ill    atomic.Bool
	onset  time.Time // written before ill
	limit  atomic.Pointer[rate.Limiter]
	// failedReads and failedWrites count the calls that have ended badly.
	failedReads, failedWrites atomic.Int64

	load     *load.Recorder
	sent     atomic.Int64
	requests atomic.Int64 // that pods got, without health checks
	reached  sync.Map     // the cluster that each call under way reached first, by its number
}

func newDeployment(w workload, system string, port int, every time.Duration) *deployment {
	return &deployment{workload: w, system: system, port: port, dials: semaphore.NewWeighted(maxDials), load: &load.Recorder{Every: every, Timeout: longTimeout}}
}

func (d *deployment) connect(ctx context.Context, other bool) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	if err := d.dials.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer d.dials.Release(1)
	return d.dial(ctx, other)
}

type pod struct {
	*deployment
	cluster  string
	answer   http.Handler
	worker   chan struct{} // holds a value while an overloaded pod serves a request
	loggedIn sync.Map      // the addresses of the connections that it has taken since a restart
}

// startPods serves in this process, from two addresses of each exporter.
func (d *deployment) startPods(t *testing.T, r *rig) {
	t.Helper()
	for _, cluster := range d.clusters() {
		for n := 1; n <= replicas; n++ {
			p := &pod{deployment: d, cluster: cluster, answer: echo.Handler(fmt.Sprintf("%s/pod-%d", cluster, n)), worker: make(chan struct{}, 1)}
			r.serve(t, cluster, n, d.port, p)
		}
	}
}

// ServeHTTP gives health checks the illness too, which is the best that a checker can hope for, unless they are blind.
func (p *pod) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if number := r.Header.Get(callHeader); number != "" {
		p.requests.Add(1)
		p.reached.LoadOrStore(number, p.cluster)
	}
	spared := p.blind && r.URL.Path == healthPath
	if p.illness != nil && !spared && p.ill.Load() && (p.everywhere || p.cluster == p.preferred()) && !p.illness(p, w, r) {
		return
	}
	switch {
	case r.Header.Get(invalidHeader) != "":
		w.WriteHeader(http.StatusInternalServerError)
	case r.URL.Path == sinkPath:
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	default:
		_, _ = io.Copy(io.Discard, r.Body)
		p.answer.ServeHTTP(w, r)
	}
}

// run makes calls until ctx ends. A result's Served is the cluster that has answered or, without an answer, the one
// that the call reached first. It is empty if no pod saw the call.
func (d *deployment) run(ctx context.Context) {
	var kept [2][]http.Transport // by client address
	for address := range kept {
		kept[address] = make([]http.Transport, cmp.Or(d.pool, pools))
		for i := range kept[address] {
			pool := &kept[address][i]
			pool.MaxIdleConnsPerHost = 100
			pool.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return d.connect(ctx, address == 1) }
			defer pool.CloseIdleConnections()
		}
	}
	d.load.Do = func(ctx context.Context) (string, error) {
		var c call
		if d.call != nil {
			c = d.call()
		}
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.timeout, clientTimeout))
		defer cancel()
		n := d.sent.Add(1)
		request, err := c.request(ctx, n)
		if err != nil {
			return "", err
		}
		var answer string
		switch {
		case d.pool > 0:
			answer, err = onKeptConnection(&kept[0][int(n)%d.pool], request)
		case d.tcp:
			answer, err = d.onNewConnection(request, c)
		case c.other:
			answer, err = onKeptConnection(&kept[1][n%pools], request)
		default:
			answer, err = onKeptConnection(&kept[0][n%pools], request)
		}
		var cluster string
		switch {
		case err == nil:
			cluster, _, _ = strings.Cut(answer, "/")
		case c.method == http.MethodPost:
			d.failedWrites.Add(1)
		default:
			d.failedReads.Add(1)
		}
		if reached, ok := d.reached.LoadAndDelete(request.Header.Get(callHeader)); ok && cluster == "" {
			cluster = reached.(string)
		}
		return cluster, err
	}
	d.load.Run(ctx)
}

func (c call) request(ctx context.Context, number int64) (*http.Request, error) {
	var body io.Reader
	if c.method == http.MethodPost {
		body = strings.NewReader("{orders}")
	}
	request, err := http.NewRequestWithContext(ctx, cmp.Or(c.method, http.MethodGet), "http://shop"+cmp.Or(c.path, "/"), body)
	if err != nil {
		return nil, err
	}
	request.Header.Set(callHeader, strconv.FormatInt(number, 10))
	if c.invalid {
		request.Header.Set(invalidHeader, "yes")
	}
	return request, nil
}

func (d *deployment) onNewConnection(request *http.Request, c call) (string, error) {
	ctx := request.Context()
	conn, err := d.connect(ctx, c.other)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := request.Write(conn); err != nil {
		return "", err
	}
	for c.oneWay {
		select {
		case <-ctx.Done():
			return "", nil
		case <-time.After(time.Second):
			if _, err := io.WriteString(conn, "a line of a log\n"); err != nil {
				return "", err
			}
		}
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	answer, err := load.ReadAnswer(bufio.NewReader(conn))
	return answer, cmp.Or(ctx.Err(), err)
}

// probe makes a call that pods do not count, and says which cluster has answered, through which proxy.
func (d *deployment) probe(ctx context.Context) (cluster, proxy string, err error) {
	conn, err := d.connect(ctx, false)
	if err != nil {
		return "", "", err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(clientTimeout))
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: shop\r\n\r\n"); err != nil {
		return "", "", err
	}
	answer, err := load.ReadAnswer(bufio.NewReader(conn))
	cluster, _, _ = strings.Cut(answer, "/")
	return cluster, conn.RemoteAddr().String(), err
}
