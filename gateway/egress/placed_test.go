package egress

import (
	"io"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/causeway-mesh/causeway/federation/table"
)

// After a failback long-lived connections follow, in their own time.
func TestEstablishedConnectionsFollowTheRoute(t *testing.T) {
	route := table.Route{Rule: soonRetired}
	r := newRig(t, route, nil, &far{name: "a", endpoint: mirror(t, "a")}, &far{name: "b", endpoint: mirror(t, "b")})
	c := dial(t, r.address)
	if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	r.swap()
	if n, err := c.Read(make([]byte, 1)); err == nil {
		t.Errorf("%d bytes, and no end", n)
	}
	got := make([]byte, 1)
	if _, err := io.ReadFull(dial(t, r.address), got); err != nil || string(got) != "b" {
		t.Errorf("the next connection is at %q, %v", got, err)
	}
}

func TestEstablishedStreamsFollowTheRoute(t *testing.T) {
	route := grpcRoute
	route.Rule = soonRetired
	r := newRig(t, route, nil, &far{name: "a", endpoint: talker(t, "a")}, &far{name: "b", endpoint: talker(t, "b")})
	c := caller(t, r.address)
	stream, err := c.NewStream(withTimeout(t, time.Minute), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/t/Talk")
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.SendMsg(wrapperspb.String("x")); err != nil {
		t.Fatal(err)
	}
	got := new(wrapperspb.StringValue)
	if err := stream.RecvMsg(got); err != nil || got.Value != "a got x" {
		t.Fatalf("%q, %v", got.Value, err)
	}
	r.swap()
	if err := stream.RecvMsg(got); err == nil {
		t.Error("the stream goes on")
	}
	if err := c.Invoke(t.Context(), "/t/Talk", wrapperspb.String("x"), got); err != nil || got.Value != "b got x" {
		t.Errorf("the next call: %q, %v", got.Value, err)
	}
}
