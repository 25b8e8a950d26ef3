package gateway_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/interop"
	"google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
)

// interopFailure is the message of an interop case that has failed.
type interopFailure string

// interopLogger panics where grpc-go would end the process, which is how its interop cases fail.
type interopLogger struct{ grpclog.LoggerV2 }

func (interopLogger) Fatalln(args ...any) { panic(interopFailure(fmt.Sprintln(args...))) }

// catchInteropFailures must be called before anything uses grpc-go.
func catchInteropFailures() {
	grpclog.SetLoggerV2(interopLogger{grpclog.NewLoggerV2(io.Discard, io.Discard, os.Stderr)})
}

func interopPod(t *testing.T) string {
	t.Helper()
	l, s := listen(t), grpc.NewServer()
	grpc_testing.RegisterTestServiceServer(s, interop.NewTestServer())
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

// grpcClient fails the test if it needs more than one connection.
func (s *httpImport) grpcClient(t *testing.T) *grpc.ClientConn {
	t.Helper()
	var dials atomic.Int32
	conn, err := grpc.NewClient("passthrough:///"+s.address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			dials.Add(1)
			return new(net.Dialer).DialContext(ctx, "tcp", to)
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = conn.Close()
		if n := dials.Load(); n > 1 {
			t.Errorf("the client has needed %d connections", n)
		}
	})
	return conn
}

// The cases are those of grpc-go's interop client that need neither credentials nor a client-side balancer.
func TestHTTPGRPCInteropCasesPass(t *testing.T) {
	t.Parallel()
	type interopCase func(context.Context, *grpc.ClientConn)
	of := func(do func(context.Context, grpc_testing.TestServiceClient, ...grpc.CallOption)) interopCase {
		return func(ctx context.Context, conn *grpc.ClientConn) { do(ctx, grpc_testing.NewTestServiceClient(conn)) }
	}
	cases := map[string]interopCase{
		"empty_unary":                 of(interop.DoEmptyUnaryCall),
		"large_unary":                 of(interop.DoLargeUnaryCall),
		"client_streaming":            of(interop.DoClientStreaming),
		"server_streaming":            of(interop.DoServerStreaming),
		"ping_pong":                   of(interop.DoPingPong),
		"empty_stream":                of(interop.DoEmptyStream),
		"timeout_on_sleeping_server":  of(interop.DoTimeoutOnSleepingServer),
		"cancel_after_begin":          of(interop.DoCancelAfterBegin),
		"cancel_after_first_response": of(interop.DoCancelAfterFirstResponse),
		"custom_metadata":             of(interop.DoCustomMetadata),
		"status_code_and_message":     of(interop.DoStatusCodeAndMessage),
		"special_status_message":      of(interop.DoSpecialStatusMessage),
		"unimplemented_method":        interop.DoUnimplementedMethod,
		"unimplemented_service": func(ctx context.Context, conn *grpc.ClientConn) {
			interop.DoUnimplementedService(ctx, grpc_testing.NewUnimplementedServiceClient(conn))
		},
	}
	eachPlacement(t, func(t *testing.T, at placement) {
		conn := at.imports(t, httpExport{pods: []string{interopPod(t), interopPod(t), interopPod(t)}, appProtocol: "grpc"}).grpcClient(t)
		for name, run := range cases {
			t.Run(name, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), httpTimeout)
				defer cancel()
				defer func() {
					if failure := recover(); failure != nil {
						t.Error(failure)
					}
				}()
				run(ctx, conn)
			})
		}
	})
}

func TestHTTPGRPCCallsOfOneConnectionSpread(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		pods := []string{grpcPod(t, "near-0"), grpcPod(t, "near-1"), grpcPod(t, "near-2")}
		client := grpc_health_v1.NewHealthClient(at.imports(t, httpExport{pods: pods, appProtocol: "grpc"}).grpcClient(t))
		ctx, cancel := context.WithTimeout(t.Context(), httpTimeout)
		defer cancel()
		counts := map[string]int{}
		for range 150 {
			var header metadata.MD
			if _, err := client.Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.Header(&header)); err != nil {
				t.Fatal(err)
			}
			counts[strings.Join(header.Get("pod"), ",")]++
		}
		wantSpread(t, counts, 150)
	})
}
