package egress

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// talker is a gRPC endpoint that answers each message at once, and ends with a trailer.
func talker(t *testing.T, name string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		stream.SetTrailer(metadata.Pairs("served-by", name))
		method, _ := grpc.MethodFromServerStream(stream)
		for {
			m := new(wrapperspb.StringValue)
			switch err := stream.RecvMsg(m); {
			case method == "/t/Fails", method == "/t/FailsAt-"+name:
				return status.Error(codes.Unavailable, "as asked")
			case method == "/t/Hangs":
				<-stream.Context().Done()
				return stream.Context().Err()
			case errors.Is(err, io.EOF):
				return nil
			case err != nil:
				return err
			}
			if err := stream.SendMsg(wrapperspb.String(name + " got " + m.Value)); err != nil {
				return err
			}
		}
	}))
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

func caller(t *testing.T, address string) *grpc.ClientConn {
	t.Helper()
	c, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

var grpcRoute = table.Route{AppProtocol: "grpc"}

func TestGRPCStreamsBothWaysAtOnce(t *testing.T) {
	a := &far{name: "a", endpoint: talker(t, "a")}
	r := newRig(t, grpcRoute, nil, a)
	stream, err := caller(t, r.address).NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/t/Talk")
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{"one", "two", "three"} {
		if err := stream.SendMsg(wrapperspb.String(word)); err != nil {
			t.Fatal(err)
		}
		got := new(wrapperspb.StringValue)
		if err := stream.RecvMsg(got); err != nil || got.Value != "a got "+word {
			t.Fatalf("%q, %v", got.Value, err)
		}
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if err := stream.RecvMsg(new(wrapperspb.StringValue)); !errors.Is(err, io.EOF) {
		t.Fatalf("the end is %v", err)
	}
	if got := stream.Trailer().Get("served-by"); len(got) != 1 || got[0] != "a" {
		t.Errorf("the trailer says %q", got)
	}
}

// The endpoint's end is the call's, though the client could still send.
func TestGRPCServerMayEndAStreamFirst(t *testing.T) {
	r := newRig(t, grpcRoute, nil, &far{name: "a", endpoint: talker(t, "a")})
	stream, err := caller(t, r.address).NewStream(withTimeout(t, time.Minute), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/t/Fails")
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.SendMsg(wrapperspb.String("x")); err != nil {
		t.Fatal(err)
	}
	if err := stream.RecvMsg(new(wrapperspb.StringValue)); status.Code(err) != codes.Unavailable || status.Convert(err).Message() != "as asked" {
		t.Errorf("the call ends with %v", err)
	}
}

// A cluster whose calls all fail is held back for its grpc-status: HTTP says 200.
func TestGRPCStatusHoldsATargetBack(t *testing.T) {
	a, b := &far{name: "a", endpoint: talker(t, "a")}, &far{name: "b", endpoint: talker(t, "b")}
	r := newRig(t, grpcRoute, nil, a, b)
	c := caller(t, r.address)
	eventually(t, "hold of a", func() bool {
		if err := c.Invoke(t.Context(), "/t/FailsAt-a", wrapperspb.String("x"), new(wrapperspb.StringValue)); err != nil && status.Code(err) != codes.Unavailable {
			t.Fatalf("the call ends with %v", err)
		}
		return r.count(t, "causeway_gateway_target_held_total", "a") > 0
	})
	got := new(wrapperspb.StringValue)
	if err := c.Invoke(t.Context(), "/t/Talk", wrapperspb.String("x"), got); err != nil || got.Value != "b got x" {
		t.Errorf("%q, %v, want b's answer", got.Value, err)
	}
}

func TestGRPCDeadlineEndsTheCallAtTheEndpointToo(t *testing.T) {
	a := &far{name: "a", endpoint: talker(t, "a")}
	r := newRig(t, grpcRoute, nil, a)
	c := caller(t, r.address)
	if err := c.Invoke(t.Context(), "/t/Talk", wrapperspb.String("x"), new(wrapperspb.StringValue)); err != nil {
		t.Fatal(err)
	}
	err := c.Invoke(withTimeout(t, 100*time.Millisecond), "/t/Hangs", wrapperspb.String("x"), new(wrapperspb.StringValue))
	if status.Code(err) != codes.DeadlineExceeded {
		t.Errorf("the call ends with %v", err)
	}
	for r.count(t, "causeway_gateway_target_in_flight", "requests") > 0 {
		time.Sleep(time.Millisecond) // a condition, not a time
	}
}
