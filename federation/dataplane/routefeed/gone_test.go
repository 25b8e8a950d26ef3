package routefeed

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// scriptedStream lets a test order what gRPC leaves to the scheduler: the end of the context, and the last reads.
type scriptedStream struct {
	grpc.BidiStreamingServer[pb.GatewayMessage, pb.OperatorMessage]
	ctx     context.Context
	cancel  context.CancelFunc
	reports chan struct{} // the test sends and closes
}

func (s *scriptedStream) Context() context.Context { return s.ctx }

func (s *scriptedStream) Recv() (*pb.GatewayMessage, error) {
	if _, open := <-s.reports; !open {
		return nil, io.EOF
	}
	return &pb.GatewayMessage{Report: reportToPB(table.GatewayReport{Instance: "gw-1", Level: federation.CurrentLevel})}, nil
}

func (s *scriptedStream) report() { s.reports <- struct{}{} }

func (s *scriptedStream) end() { close(s.reports) }

func TestAGatewayIsGoneAfterItsLastReport(t *testing.T) {
	for name, script := range map[string]func(a, b *scriptedStream) []func(){
		"a report is read after the connection has ended": func(a, b *scriptedStream) []func() {
			return []func(){b.end, a.report, a.cancel, a.report, a.end}
		},
		"a stream outlives a newer one": func(a, b *scriptedStream) []func() {
			return []func(){a.report, b.report, b.end, a.report, a.end}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var connected atomic.Bool
				server := NewServer(ServerDeps{
					OnReport: func(table.GatewayReport) { connected.Store(true) }, OnGone: func(string) { connected.Store(false) }, Log: discard,
				})
				open := func() *scriptedStream {
					s := &scriptedStream{reports: make(chan struct{})}
					s.ctx, s.cancel = context.WithCancel(t.Context())
					go func() { defer s.cancel(); server.Feed(s) }()
					return s
				}
				was := false
				for _, step := range script(open(), open()) {
					step()
					synctest.Wait()
					was = was || connected.Load()
				}
				if !was || connected.Load() {
					t.Errorf("connected with a stream: %t; without one: %t", was, connected.Load())
				}
			})
		})
	}
}
