package gateway_test

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func (n *node) setTiers(t *testing.T, tiers []table.Tier) {
	t.Helper()
	n.publish(t, func(x *table.Table) {
		r := x.Routes[port]
		r.Tiers = tiers
		x.Routes[port] = r
	})
	await(t, "the ports to follow the table", n.gw.Settled)
}

func wantRefused(t *testing.T, address string) {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err == nil {
		_ = c.Close()
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("dialing %s: %v, want it refused", address, err)
	}
}

func TestPortWithoutATargetRefusesUntilOneReturns(t *testing.T) {
	_, consumer, east, egress := pair(t)
	east.serve(t, endpoint(t, named("east")))
	established := hold(t, egress)
	for range 3 {
		consumer.setTiers(t, nil)
		wantRefused(t, egress)
		if failed := consumer.gw.Report().FailedPorts; len(failed) > 0 {
			t.Errorf("reported as failed: %v", failed)
		}
		consumer.setTiers(t, tiersOf("us-east"))
		wantAnswer(t, egress, "east")
	}
	if _, err := talk(established); err != nil {
		t.Errorf("the established connection: %v", err)
	}
}

// In a handover the predecessor may hold a port that it has opened after passing its sockets on.
func TestPodsTakenPortIsReportedByNameAndOpenedOnceFree(t *testing.T) {
	n := start(t, identitytest.NewCA(t, domain), "eu-west")
	n.servePods(t)
	taken := listen(t)
	defer func() { _ = taken.Close() }()
	at := taken.Addr().(*net.TCPAddr).AddrPort()
	n.publish(t, func(x *table.Table) {
		key := table.PodPort{Port: database, Pod: federation.PodID{Cluster: "eu-west", Name: "db-1"}}
		x.PodRoutes[key] = table.Route{Port: database, Pod: "db-1", EgressPort: at.Port(), Tiers: tiersOf("eu-west")}
	})
	await(t, "the pod in the report", func() bool { return strings.Contains(n.gw.Report().FailedPorts[database], "pod db-1.eu-west") })
	if err := taken.Close(); err != nil {
		t.Fatal(err)
	}
	n.awaitListening(t, at)
	wantAnswer(t, at.String(), "db-1.eu-west")
	if failed := n.gw.Report().FailedPorts; len(failed) > 0 {
		t.Errorf("still reported as failed: %v", failed)
	}
}

func TestDualStackGatewayListensOnBothAddresses(t *testing.T) {
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		testneed.Require(t, testneed.IPv6())
		t.Fatal(err)
	}
	_ = probe.Close()
	n := startWith(t, identitytest.NewCA(t, domain), "eu-west", func(c *gateway.Config) {
		c.PodIPs = []netip.Addr{netip.IPv6Loopback(), c.Local}
	})
	n.serve(t, endpoint(t, named("eu")))
	v4 := netip.MustParseAddrPort(n.route(t, "eu-west"))
	v6 := netip.AddrPortFrom(netip.IPv6Loopback(), v4.Port())
	n.awaitListening(t, v6)
	wantAnswer(t, v4.String(), "eu")
	wantAnswer(t, v6.String(), "eu")
	if got := n.gw.Report().LocalIPs; !slices.Equal(got, []string{"127.0.0.1", "::1"}) {
		t.Errorf("reports %v", got)
	}
	n.setTiers(t, nil)
	wantRefused(t, v4.String())
	wantRefused(t, v6.String())
}

func TestSingleStackGatewayReportsItsAddress(t *testing.T) {
	n := start(t, identitytest.NewCA(t, domain), "eu-west")
	if got := n.gw.Report().LocalIPs; !slices.Equal(got, []string{"127.0.0.1"}) {
		t.Errorf("reports %v", got)
	}
}
