package egress

import (
	"errors"
	"io"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/inflight"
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

func TestAPolicySetsTheConnectionDrain(t *testing.T) {
	const soon = 50 * time.Millisecond
	for want, route := range map[time.Duration]table.Route{
		soon: {ConnectionDrain: federation.ConnectionDrain(soon)},
		0:    {ConnectionDrain: federation.NeverDrain, Rule: soonRetired},
	} {
		r := newRig(t, route, nil, &far{name: "a", endpoint: mirror(t, "a")}, &far{name: "b", endpoint: mirror(t, "b")})
		c := dial(t, r.address)
		if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		r.swap()
		for port := range r.table.Load().Routes {
			if got := r.egress.drains()(inflight.Place{Port: port, Cluster: "a"}); got != want {
				t.Errorf("under %s, connections stay for %s", route.ConnectionDrain, got)
			}
			if want == 0 && (homes{r.egress}).Reachable(inflight.Home{Place: inflight.Place{Port: port, Cluster: "b"}}) {
				t.Error("connections are recalled")
			}
		}
		if want > 0 {
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the connection's end: %v", err)
			}
		}
	}
}
