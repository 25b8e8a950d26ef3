package gateway_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
)

func (n *node) fence(t *testing.T, lease time.Duration) {
	t.Helper()
	n.publish(t, func(x *table.Table) {
		served := x.Served[port]
		served.Fence = table.Fence{On: true, Lease: lease}
		x.Served[port] = served
	})
}

// fencedSessions opens a session from another cluster, which knows of no fence, and one from the serving
// cluster's own client. Both outlive the first fence.
func fencedSessions(t *testing.T, lease time.Duration) (east *node, sessions map[string]net.Conn) {
	t.Helper()
	_, _, east, remote := pair(t)
	east.serve(t, endpoint(t, named("db")))
	sessions = map[string]net.Conn{remote: nil, east.route(t, "us-east"): nil}
	for address := range sessions {
		c, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		sessions[address] = c
	}
	answer := func() {
		for _, c := range sessions {
			if got, err := talk(c); got != "db hello" {
				t.Fatalf("an open cluster answered %q, %v", got, err)
			}
		}
	}
	answer()
	east.fence(t, lease)
	east.feed.Confirm(east.table.Version, time.Now())
	answer()
	return east, sessions
}

func allEnd(t *testing.T, sessions map[string]net.Conn) {
	t.Helper()
	for address, c := range sessions {
		_ = c.SetDeadline(time.Now().Add(30 * time.Second))
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the session through %s goes on: %v", address, err)
		}
		if got, err := ask(address); err == nil {
			t.Errorf("a new connection through %s got %q", address, got)
		}
	}
}

func TestAFenceEndsOpenConnectionsAndRefusesNewOnes(t *testing.T) {
	for name, shut := range map[string]func(*testing.T, *node){
		"closed":     func(t *testing.T, n *node) { n.fence(t, 0) },
		"unexported": func(t *testing.T, n *node) { n.publish(t, func(x *table.Table) { delete(x.Served, port) }) },
	} {
		t.Run(name, func(t *testing.T) {
			east, sessions := fencedSessions(t, time.Hour)
			shut(t, east)
			allEnd(t, sessions)
		})
	}
}

func TestALeaseEndsWithoutConfirmationsAndAnOldOneDoesNotRenewIt(t *testing.T) {
	east, sessions := fencedSessions(t, 3*time.Second)
	allEnd(t, sessions)
	if !east.gw.LeaseLapsed(port.Service) {
		t.Error("the health path is not told")
	}
	east.wantLapsed(t, "1")
	east.fence(t, 4*time.Second)
	east.feed.Confirm(east.table.Version, time.Now().Add(-4*time.Second))
	east.fence(t, time.Hour) // it follows the confirmation on the feed
	allEnd(t, sessions)

	east.feed.Confirm(east.table.Version, time.Now())
	for address := range sessions {
		await(t, "a renewed lease", func() bool { got, _ := ask(address); return got == "db hello" })
	}
	east.wantLapsed(t, "0")
	east.fence(t, 0)
	east.wantLapsed(t, "") // a standby is closed on purpose
}

// wantLapsed checks the value of the lease's metric; "" is no series.
func (n *node) wantLapsed(t *testing.T, want string) {
	t.Helper()
	families, err := n.metrics.Gather()
	got := ""
	for _, f := range families {
		if f.GetName() == "causeway_gateway_lease_lapsed_state" {
			got = fmt.Sprint(f.GetMetric()[0].GetGauge().GetValue())
		}
	}
	if err != nil || got != want {
		t.Errorf("the metric of lapsed leases is %q, want %q: %v", got, want, err)
	}
}

func TestACallerEndsItsConnectionsToAFormerActiveCluster(t *testing.T) {
	_, consumer, east, egress := pair(t)
	east.serve(t, endpoint(t, named("db")))
	c, err := net.Dial("tcp", egress)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := talk(c); err != nil {
		t.Fatal(err)
	}
	consumer.publish(t, func(x *table.Table) {
		route := x.Routes[port]
		route.Fence = table.Fence{On: true, Active: "us-west"}
		x.Routes[port] = route
	})
	allEnd(t, map[string]net.Conn{egress: c})
}

func TestNoLeaseIsRestoredFromDisk(t *testing.T) {
	ca, dir := identitytest.NewCA(t, domain), t.TempDir()
	keeper := func() *lasttable.Keeper {
		return lasttable.New(dir, lasttable.Owner{Federation: fed, Cluster: "us-east", TrustDomain: domain}, slog.New(slog.DiscardHandler))
	}
	first := startKeeping(t, ca, "us-east", keeper())
	first.serve(t, endpoint(t, named("db")))
	egress := first.route(t, "us-east")
	first.fence(t, time.Hour)
	first.feed.Confirm(first.table.Version, time.Now())
	await(t, "the saved table", func() bool { saved, _, _ := keeper().Load(); return saved.Version == first.table.Version })
	first.stop()
	<-first.done

	second := startKeeping(t, ca, "us-east", keeper())
	await(t, "the egress port", func() bool {
		c, err := net.Dial("tcp", egress)
		return err == nil && c.Close() == nil
	})
	if got, err := ask(egress); err == nil {
		t.Errorf("with the saved table alone a client got %q", got)
	}
	second.table = first.table
	second.fence(t, time.Hour)
	second.feed.Confirm(second.table.Version, time.Now())
	await(t, "a new lease", func() bool { got, _ := ask(egress); return got == "db hello" })
}
