//go:build bench

package gatewaybench

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var transfersFor = flag.Duration("transfers-for", 10*time.Second, "how long TestBenchOverload measures each pair beside transfers")

const (
	endless = 1 << 40
	// transfersOnset is for how long after the transfers' start the quiet calls are judged apart.
	transfersOnset = 2 * time.Second
)

// transferRow is one row of TestBenchOverload in which bytes take the CPU. Its zero value is four endless downloads over
// HTTP/1.1, under a quota at the caller's proxy.
type transferRow struct {
	name     string
	protocol protocol
	upload   bool
	// bodies has 64 clients move 1 MiB after another instead, and datagrams one client send 20,000 a second to an echo.
	bodies, datagrams bool
	// requests has 32 clients fetch 1 KiB after another, which shows what threads cost.
	requests bool
	// exporter, local and crowded are as in overloadRow. With spare nothing takes CPU time away.
	exporter, local, crowded, spare bool
	// ranked has two services with transfers, of the priorities High and Low.
	ranked  bool
	threads int // GOMAXPROCS; 0 is 2
}

var transferRows = []transferRow{
	{name: "downloads"},
	{name: "uploads", upload: true},
	{name: "bodies", bodies: true},
	{name: "bodies_up", bodies: true, upload: true},
	{name: "downloads_exporter", exporter: true},
	{name: "uploads_exporter", upload: true, exporter: true},
	{name: "bodies_exporter", bodies: true, exporter: true},
	{name: "downloads_tcp", protocol: overTCP},
	{name: "uploads_tcp", protocol: overTCP, upload: true},
	{name: "uploads_tcp_exporter", protocol: overTCP, upload: true, exporter: true},
	{name: "downloads_http2", protocol: overHTTP2},
	{name: "bodies_up_http2", protocol: overHTTP2, bodies: true, upload: true},
	{name: "downloads_local", local: true},
	{name: "downloads_priority", ranked: true},
	{name: "downloads_neighbour", crowded: true},
	{name: "downloads_neighbour_16", crowded: true, threads: 16},
	{name: "bodies_neighbour", bodies: true, crowded: true},
	{name: "bodies_neighbour_16", bodies: true, crowded: true, threads: 16},
	{name: "requests_neighbour", requests: true, crowded: true},
	{name: "requests_neighbour_16", requests: true, crowded: true, threads: 16},
	{name: "downloads_spare", spare: true},
	{name: "datagrams", datagrams: true},
}

// benchTransfers has a quiet service get 20 POSTs a second while other clients move bytes as fast as they can.
func benchTransfers(t *testing.T) {
	for _, o := range transferRows {
		t.Run(o.name, func(t *testing.T) {
			compareUnderLoad(t, "overload_"+o.name, o.local || o.ranked || o.datagrams, o.play)
		})
	}
}

// start returns the pair, and its exports. The last one is the quiet service.
func (o transferRow) start(t *testing.T, c contender) (*world, *pair, []export) {
	w := newWorld(t, loopback, loopback)
	w.env, w.endpoint = []string{fmt.Sprint("GOMAXPROCS=", cmp.Or(o.threads, 2)), "GOMEMLIMIT=460MiB"}, w.transferServer()
	exports := w.webExports(o.protocol, 2)
	switch {
	case o.ranked:
		exports = w.webExports(o.protocol, 3)
		exports[0].priority, exports[1].priority = federation.PriorityHigh, federation.PriorityLow
	case o.datagrams:
		exports[0] = w.udpExport()
		exports[0].endpoint = w.udpEcho()
	case o.crowded:
		w.west.core, w.east.core = "1", "0"
		stayOn(t, 0)
	}
	if o.local {
		return w, w.localGatewayOf(c, exports...), exports
	}
	return w, w.carry(c, o.protocol, exports), exports
}

func (o transferRow) starve(w *world, limited proxy) {
	switch cpu := (overloadRow{}).cpu(); {
	case o.crowded:
		newCPUGroup(w.t, limited).request(cpu)
		newCPUGroup(w.t, w.run(w.west, "sh", "-c", "while :; do :; done")).request(1000 - cpu)
	case !o.spare:
		newCPUGroup(w.t, limited).limit(cpu)
	}
}

func (o transferRow) play(t *testing.T, c contender) figures {
	w, p, exports := o.start(t, c)
	limited := p.egress
	if o.exporter {
		limited = p.receive
	}
	quiet := w.caller(o.protocol, exports[len(exports)-1].egress, postRequest)
	if quiet(time.Now().Add(clientTimeout)) != succeeded { // fills the pools
		t.Fatal("the quiet service fails without any load")
	}
	o.starve(w, limited)

	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	moved := make([]byteCount, len(exports)-1)
	for i := range moved {
		o.load(ctx, w, exports[i].egress, &load, &moved[i])
	}
	onset := timeCalls(quiet, transfersOnset)
	for i := range moved {
		moved[i].Store(0)
	}
	began, used := time.Now(), limited.cpu()
	load.Go(func() { profile(t, p) })
	took := timeCalls(quiet, *transfersFor)
	seconds := time.Since(began).Seconds()
	mbit := func(i int) float64 { return float64(moved[i].Load()) * 8 / 1e6 / seconds }
	f := figures{
		{"quiet_p50", "ms"}: 1000 * took[len(took)/2].Seconds(), {"quiet_p99", "ms"}: 1000 * took.p99(), {"quiet_onset", "ms"}: 1000 * slices.Max(onset).Seconds(),
		{"throughput", "Mbit/s"}: mbit(0), {"cpu", "m"}: 1000 * (limited.cpu() - used).Seconds() / seconds,
	}
	if o.requests {
		f[[2]string{"calls", "calls/s"}] = float64(moved[0].Load()>>10) / seconds
	}
	if o.ranked {
		f[[2]string{"throughput_low", "Mbit/s"}] = mbit(1)
	}
	return f
}

// timeCalls returns how long 20 calls a second have taken, the quickest first. One that fails counts as clientTimeout.
func timeCalls(call caller, span time.Duration) (took visits) {
	var mu sync.Mutex
	arrivals(func(deadline time.Time) callResult {
		began := time.Now()
		result, elapsed := call(deadline), clientTimeout
		if result == succeeded {
			elapsed = time.Since(began)
		}
		mu.Lock()
		defer mu.Unlock()
		took = append(took, elapsed)
		return result
	}, int(span.Seconds()), func(int) float64 { return 20 })
	slices.Sort(took)
	return took
}

// load starts the row's clients of one service, which go on until ctx ends.
func (o transferRow) load(ctx context.Context, w *world, address string, load *sync.WaitGroup, moved *byteCount) {
	if o.datagrams {
		c := w.udpClient(address)
		context.AfterFunc(ctx, func() { _ = c.Close() })
		load.Go(func() { _, _ = io.Copy(moved, c) })
		load.Go(func() {
			for tick, datagram := time.Tick(time.Millisecond), make([]byte, udpLen); ctx.Err() == nil; <-tick {
				for range 20 {
					_, _ = c.Write(datagram) // its echo is missing then
				}
			}
		})
		return
	}
	clients, size := 4, int64(endless)
	if o.bodies {
		clients, size = 64, largestMessage
	} else if o.requests {
		clients, size = 32, 1<<10
	}
	for range clients {
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetHTTP1(o.protocol.version() == http1)
		transport.Protocols.SetUnencryptedHTTP2(o.protocol.version() == http2)
		load.Go(func() {
			defer transport.CloseIdleConnections()
			for ctx.Err() == nil {
				if err := o.transfer(ctx, transport, address, size, moved); err != nil && ctx.Err() == nil {
					w.t.Logf("a transfer has failed: %v", err)
					time.Sleep(100 * time.Millisecond)
				}
			}
		})
	}
}

func (o transferRow) transfer(ctx context.Context, via http.RoundTripper, address string, size int64, moved *byteCount) error {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s/?%d", address, size), nil) // the address is valid
	if o.upload {
		request.Method, request.URL.RawQuery, request.ContentLength = http.MethodPost, "", size
		request.Body = io.NopCloser(io.TeeReader(io.LimitReader(anyBytes{}, request.ContentLength), moved))
	}
	response, err := via.RoundTrip(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	_, err = io.Copy(moved, response.Body)
	return err
}

// transferServer reads each request's body, and answers with as many bytes as its query says.
func (w *world) transferServer() string {
	w.t.Helper()
	l, err := w.east.listen()
	if err != nil {
		w.t.Fatal(err)
	}
	filler := make([]byte, chunk)
	server := &http.Server{Protocols: new(http.Protocols), ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(to http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(new(byteCount), r.Body)
		size, _ := strconv.ParseInt(r.URL.RawQuery, 10, 64)
		if size > 0 {
			to.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		}
		for err := error(nil); size > 0 && err == nil; size -= chunk {
			_, err = to.Write(filler[:min(size, chunk)])
		}
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	w.t.Cleanup(func() { _ = server.Close() })
	w.work.Go(func() { _ = server.Serve(l) })
	return l.Addr().String()
}

// byteCount is a writer that only counts.
type byteCount struct{ atomic.Int64 }

func (c *byteCount) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

// anyBytes is a reader without an end.
type anyBytes struct{}

func (anyBytes) Read(p []byte) (int, error) { return len(p), nil }
