package gateway_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway"
)

// declaredReads leaves out EmptyCall, which stands for a write. It sets retries, so that any cluster may answer a read.
var declaredReads = federation.HTTPPolicy{Retries: new(federation.DefaultHTTPRetries()), Reads: federation.ReadsOf([]federation.HTTPRead{
	{Service: "grpc.testing.TestService", Method: "UnaryCall"}, {Service: "grpc.testing.TestService", Method: "StreamingOutputCall"},
	{Service: "grpc.testing.TestService", Method: "FullDuplexCall"}, {Path: "/search", Prefix: true},
})}

// callLog counts how often pods have run each call, by its metadata "id".
type callLog struct {
	next atomic.Int64
	mu   sync.Mutex
	runs map[string]int
}

// pod answers each call with one empty message after its first, unless fail returns an error.
func (l *callLog) pod(t *testing.T, fail func(grpc.ServerStream) error) []string {
	t.Helper()
	s, at := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		if err := stream.RecvMsg(new(grpc_testing.Empty)); err != nil {
			return err
		}
		l.mu.Lock()
		l.runs[metadata.ValueFromIncomingContext(stream.Context(), "id")[0]]++
		l.mu.Unlock()
		if err := fail(stream); err != nil {
			return err
		}
		return stream.SendMsg(new(grpc_testing.Empty))
	})), listen(t)
	go func() { _ = s.Serve(at) }()
	t.Cleanup(s.Stop)
	return []string{at.Addr().String()}
}

// call returns a call's code, and how often it has run. Only a FullDuplexCall leaves its request open.
func (l *callLog) call(ctx context.Context, conn *grpc.ClientConn, method string, size int) (codes.Code, int) {
	id := strconv.FormatInt(l.next.Add(1), 10)
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(ctx, "id", id), httpTimeout)
	defer cancel()
	desc := &grpc.StreamDesc{ClientStreams: method == "FullDuplexCall", ServerStreams: method == "FullDuplexCall" || method == "StreamingOutputCall"}
	stream, err := conn.NewStream(ctx, desc, "/grpc.testing.TestService/"+method)
	if err == nil {
		_ = stream.SendMsg(&grpc_testing.Payload{Body: make([]byte, size)}) // RecvMsg tells
		err = stream.RecvMsg(new(grpc_testing.Empty))
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return status.Code(err), l.runs[id]
}

func serves(grpc.ServerStream) error { return nil }

func unavailable(grpc.ServerStream) error { return status.Error(codes.Unavailable, "try elsewhere") }

func TestOnlyADeclaredReadThatHasEndedRunsTwice(t *testing.T) {
	t.Parallel()
	hangs := func(s grpc.ServerStream) error { <-s.Context().Done(); return s.Context().Err() }
	eachPlacement(t, func(t *testing.T, at placement) {
		for name, c := range map[string]struct {
			method string
			size   int
			home   func(grpc.ServerStream) error
			want   codes.Code
		}{
			"unary":                  {"UnaryCall", 100, unavailable, codes.OK},
			"a server's stream":      {"StreamingOutputCall", 100, unavailable, codes.OK},
			"a hang":                 {"UnaryCall", 100, hangs, codes.OK},
			"undeclared":             {"EmptyCall", 100, unavailable, codes.Unavailable},
			"undeclared, and a hang": {"EmptyCall", 100, hangs, codes.DeadlineExceeded},
			"an open request":        {"FullDuplexCall", 100, unavailable, codes.Unavailable},
			"beyond the limit":       {"UnaryCall", 20 << 10, unavailable, codes.Unavailable},
			"another status":         {"UnaryCall", 100, func(grpc.ServerStream) error { return status.Error(codes.Internal, "") }, codes.Internal},
			"after the headers":      {"UnaryCall", 100, func(s grpc.ServerStream) error { _ = s.SendHeader(nil); return unavailable(s) }, codes.Unavailable},
			"pushback": {"UnaryCall", 100, func(s grpc.ServerStream) error {
				s.SetTrailer(metadata.Pairs("grpc-retry-pushback-ms", "-1"))
				return unavailable(s)
			}, codes.Unavailable},
		} {
			log, policy := &callLog{runs: map[string]int{}}, declaredReads
			if name == "a hang" || name == "undeclared, and a hang" {
				policy.PerTryTimeout = 2 * time.Second
			}
			conn := at.importsWithoutStalls(t, httpExport{pods: log.pod(t, c.home), spare: log.pod(t, serves), appProtocol: "grpc", policy: policy, degraded: byDefault}).grpcClient(t)
			if code, runs := log.call(t.Context(), conn, c.method, c.size); code != c.want || (runs > 1) != (c.want == codes.OK) {
				t.Errorf("%s: %s after %d runs, want %s", name, code, runs, c.want)
			}
		}
	})
}

func TestWithDegradedMoveDeclaredReadsLeaveABrownoutThatWritesStayIn(t *testing.T) {
	t.Parallel()
	log := &callLog{runs: map[string]int{}}
	var ill atomic.Bool
	var atHome atomic.Int64
	home := log.pod(t, func(s grpc.ServerStream) error {
		if method, _ := grpc.MethodFromServerStream(s); atHome.Add(1)%10 < 3 && ill.Load() && strings.HasSuffix(method, "/UnaryCall") {
			return status.Error(codes.Internal, "no retry hides this")
		}
		return nil
	})
	conn := throughPair.importsWithoutStalls(t, httpExport{pods: home, spare: log.pod(t, serves), appProtocol: "grpc", policy: declaredReads}).grpcClient(t)
	homeShare := func(method string) int64 {
		before := atHome.Load()
		for range 20 {
			log.call(t.Context(), conn, method, 1)
			linger(t.Context(), 20*time.Millisecond)
		}
		return 5 * (atHome.Load() - before)
	}
	for range 8 {
		homeShare("UnaryCall")
	}
	ill.Store(true)
	if !withinRunTime(2*time.Minute, func() bool { return homeShare("UnaryCall") <= 10 }) {
		t.Error("the reads stay")
	}
	if share := homeShare("EmptyCall"); share < 100 {
		t.Errorf("only %d %% of the writes stay", share)
	}
}

func TestDeclaredReadsUnderWayOutliveTheirRegion(t *testing.T) {
	t.Parallel()
	log, lost := &callLog{runs: map[string]int{}}, new(cable)
	var arrived atomic.Int32
	home := log.pod(t, func(s grpc.ServerStream) error {
		if arrived.Add(1) > 1 {
			<-s.Context().Done()
		}
		return nil
	})
	s := throughPair.imports(t, httpExport{pods: home, spare: log.pod(t, serves), appProtocol: "grpc", policy: declaredReads, degraded: byDefault, cable: lost,
		configure: func(c *gateway.Config) { c.SilenceTimeout = 2 * time.Second }})
	conn := s.grpcClient(t)
	log.call(t.Context(), conn, "UnaryCall", 1)
	var all errgroup.Group
	for method, want := range map[string]codes.Code{"UnaryCall": codes.OK, "StreamingOutputCall": codes.OK, "EmptyCall": codes.Unavailable, "FullDuplexCall": codes.Unavailable} {
		all.Go(func() error {
			if code, runs := log.call(t.Context(), conn, method, 1); code != want || (runs > 1) != (want == codes.OK) {
				t.Errorf("%s: %s after %d runs, want %s", method, code, runs, want)
			}
			return nil
		})
	}
	await(t, "the calls at the pod", func() bool { return arrived.Load() == 5 })
	lost.cut.Store(true)
	_ = all.Wait() // no function fails
}

func TestADeclaredPathIsRetriedAndNoOther(t *testing.T) {
	t.Parallel()
	pod := func(code int) []string {
		p := illness{http: func(_ int64, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }}.start(t)
		p.ill.Store(true)
		return []string{p.address}
	}
	s := throughPair.importsWithoutStalls(t, httpExport{pods: pod(http.StatusServiceUnavailable), spare: pod(http.StatusOK), policy: declaredReads,
		degraded: federation.DegradedPolicy{Off: true}, ejection: table.PodPolicy{Action: federation.DegradedReport}})
	for path, want := range map[string]int{"/search?q=1": 200, "/search/books": 200, "/search-and-delete": 503, "/search/../pay": 503} {
		if got := s.once(t, http1, http.MethodPost, path).status; got != want {
			t.Errorf("POST %s: %d, want %d", path, got, want)
		}
	}
}
