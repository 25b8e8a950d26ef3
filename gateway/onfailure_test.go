package gateway_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

var byDefault = federation.DegradedPolicy{FailuresOnly: true}

func gets(ctx context.Context, b *brownout, _ int64) {
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+b.address, http.NoBody)
	if res, err := b.client.Do(req); err == nil {
		_ = res.Body.Close()
	}
}

// opensAhead is connects, but from the onset on it leaves each connection unused for 8 s.
func opensAhead(ctx context.Context, b *brownout, _ int64) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", b.address)
	if err != nil {
		return
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if b.near.ill.Load() {
		linger(ctx, 8*time.Second)
	}
	_, _ = c.Write([]byte("x"))
	_, _ = c.Read(make([]byte, 1))
}

func TestByDefaultAChangeThatFailsNoCallIsOnlyReported(t *testing.T) {
	t.Parallel()
	type row struct {
		change illness
		call   caller
		says   string
	}
	echoesAfter := func(d time.Duration) illness {
		return illness{tcp: func(ctx context.Context, c net.Conn) { linger(ctx, d); _, _ = io.Copy(c, c) }}
	}
	oldToken := illness{http: func(n int64, w http.ResponseWriter, _ *http.Request) {
		if n%20 < 3 {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}}
	together(t, map[string]row{
		"an old token is refused": {oldToken, gets, "unexpected status in the target; calls move for this only if the RoutingPolicy has `failureCodes`"},
		"a backup slows it":       {takes(600 * time.Millisecond), gets, "in the target; calls move for this only if the RoutingPolicy has `objectives.latencyP99`"},
		"a queue runs empty":      {echoesAfter(2500 * time.Millisecond), connects(time.Minute), "in the target; calls move for this only if the RoutingPolicy has `objectives.latencyP99`"},
		"pools open ahead":        {echoesAfter(0), opensAhead, "carry no byte in the target; calls move for this only if the RoutingPolicy has `degraded: Move`"},
	}, func(t *testing.T, c row) {
		b := throughPair.brownout(t, c.change, httpExport{degraded: byDefault})
		b.load(t, c.call)
		b.split(t, 150)
		b.near.ill.Store(true)
		b.await(t, c.says, func() bool { return strings.HasSuffix(b.evidence().String(), c.says) })
		b.wantNoMove(t)
	})
}

// wantNoMove waits for 100 calls in a row at the preferred cluster. One may pass it over while this process stalls and its path is suspect.
func (b *brownout) wantNoMove(t *testing.T) {
	t.Helper()
	b.await(t, "100 calls that stay", func() bool {
		if d := b.evidence(); d.Moved > 0 || d.Veto.Cluster != "" {
			t.Fatalf("calls have been compared: %s", d.Degradation)
		}
		return b.split(t, 100) == 0
	})
	t.Logf("%d of %d calls have reached the standby", b.far.calls.Load(), b.sent.Load())
}

// grpcPodFailing fails one method while it is ill.
func grpcPodFailing(t *testing.T, method string, code codes.Code) *ailingPod {
	t.Helper()
	l, p := listen(t), new(ailingPod)
	s := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		p.calls.Add(1)
		if called, _ := grpc.MethodFromServerStream(stream); called == method && p.ill.Load() {
			return status.Error(code, "no")
		}
		return stream.SendMsg(new(emptypb.Empty))
	}))
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	p.address = l.Addr().String()
	return p
}

func TestOneFailingMethodMovesNoGRPCCall(t *testing.T) {
	t.Parallel()
	b := &brownout{near: grpcPodFailing(t, "/shop/Search", codes.Internal), far: grpcPodFailing(t, "/shop/Order", codes.FailedPrecondition)}
	b.far.ill.Store(true)
	b.httpImport = throughPair.importsWithoutStalls(t, httpExport{pods: []string{b.near.address}, spare: []string{b.far.address}, appProtocol: "grpc", degraded: byDefault})
	conn := b.grpcClient(t)
	b.load(t, func(ctx context.Context, _ *brownout, n int64) {
		method := []string{"Search", "List", "List", "Search", "List", "Order", "Search", "List", "List", "List"}[n%10]
		_ = conn.Invoke(ctx, "/shop/"+method, new(emptypb.Empty), new(emptypb.Empty))
	})
	b.split(t, 100)
	b.near.ill.Store(true)
	b.await(t, "the report", func() bool {
		return strings.HasSuffix(b.evidence().String(), "failed in the target; calls move for this only if the RoutingPolicy has `degraded: Move`")
	})
	b.wantNoMove(t)
}

func TestThePolicySaysWhatEjectsAPod(t *testing.T) {
	t.Parallel()
	type row struct {
		illness illness
		policy  table.PodPolicy
		ejected bool
	}
	together(t, map[string]row{
		"404":               {answersWith(http.StatusNotFound), table.PodPolicy{}, false},
		"404, failureCodes": {answersWith(http.StatusNotFound), table.PodPolicy{FailureCodes: []int{404}}, true},
		"404, Move":         {answersWith(http.StatusNotFound), table.PodPolicy{Action: federation.DegradedMove}, true},
		"429":               {answersWith(http.StatusTooManyRequests), table.PodPolicy{}, true},
		"500, Report":       {failsRequests, table.PodPolicy{Action: federation.DegradedReport}, false},
	}, func(t *testing.T, c row) {
		b := &brownout{near: c.illness.start(t), far: c.illness.start(t), client: &http.Client{Transport: new(http.Transport)}}
		t.Cleanup(b.client.CloseIdleConnections)
		b.httpImport = throughPair.importsWithoutStalls(t, httpExport{pods: []string{b.near.address, b.far.address}, ejection: c.policy})
		b.load(t, posts(time.Minute))
		b.split(t, 90)
		b.near.ill.Store(true)
		if b.split(t, 30); c.ejected {
			b.await(t, "38 of 40 calls at the other pod", func() bool { return b.split(t, 40) >= 38 })
		} else if other := b.split(t, 60); other > 50 {
			t.Errorf("the other pod has got %d of 60 calls", other)
		}
	})
}
