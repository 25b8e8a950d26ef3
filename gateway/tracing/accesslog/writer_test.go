package accesslog

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func counter() prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "dropped"})
}

// flushed runs a Writer that is told to end at once.
func flushed(t *testing.T, out io.Writer, entries ...*Entry) (dropped float64) {
	t.Helper()
	w := New(out, counter())
	for _, e := range entries {
		w.Add(e)
	}
	synctest.Test(t, func(*testing.T) { // the flush has all the time that it needs
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		w.Run(ctx)
	})
	return testutil.ToFloat64(w.dropped)
}

func TestFieldsKeepTheirNamesAndTextStaysText(t *testing.T) {
	var out bytes.Buffer
	flushed(t, &out, &Entry{Time: time.Unix(0, 0).UTC(), Type: Request, Side: "egress", Cluster: "a", Gateway: "g", Service: "s", Pod: "p",
		Client: "c", Protocol: "HTTP/2", Method: "GET", Path: "/\"\n", Status: 200, GRPCStatus: "OK", Peer: "b", PeerGateway: "h", Endpoint: "e",
		Reason: "retry", Attempts: 2, DurationMS: Milliseconds(1500 * time.Microsecond), ConnectMS: 1, RequestBytes: 3, ResponseBytes: 4, Outcome: "ok", Error: "x", TraceID: "t", SpanID: "u"})
	const want = `{"time":"1970-01-01T00:00:00Z","type":"request","side":"egress","cluster":"a","gateway":"g","service":"s","pod":"p",` +
		`"client":"c","protocol":"HTTP/2","method":"GET","path":"/\"\n","status":200,"grpc_status":"OK","peer":"b","peer_gateway":"h","endpoint":"e",` +
		`"reason":"retry","attempts":2,"duration_ms":1.5,"connect_ms":1,"request_bytes":3,"response_bytes":4,"outcome":"ok","error":"x","trace_id":"t","span_id":"u"}` + "\n"
	if out.String() != want {
		t.Errorf("got  %swant %s", &out, want)
	}
}

func TestAllThatIsQueuedIsWrittenAtTheEnd(t *testing.T) {
	entries := make([]*Entry, queueSize)
	for i := range entries {
		entries[i] = &Entry{}
	}
	var out bytes.Buffer
	if dropped, lines := flushed(t, &out, entries...), strings.Count(out.String(), "\n"); dropped != 0 || lines != queueSize {
		t.Errorf("%d lines are written and %v dropped, of %d", lines, dropped, queueSize)
	}
}

func TestAClosedOutputCountsItsLines(t *testing.T) {
	r, out := io.Pipe()
	_ = r.Close()
	if dropped := flushed(t, out, &Entry{}, &Entry{}); dropped != 2 {
		t.Errorf("%v of 2 lines are counted as dropped", dropped)
	}
}

func TestABlockedOutputBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unread, out := io.Pipe()
		defer func() { _ = unread.Close() }()
		w, began := New(out, counter()), time.Now()
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer cancel()
			w.Add(&Entry{})
			time.Sleep(time.Second) // the write is under way
			began = time.Now()
			for range queueSize + 10 {
				w.Add(&Entry{})
			}
		}()
		w.Run(ctx)
		if dropped, took := testutil.ToFloat64(w.dropped), time.Since(began); dropped != 10 || took != flushTimeout {
			t.Errorf("%v lines are dropped and Run has taken %s, want 10 and %s", dropped, took, flushTimeout)
		}
	})
}
