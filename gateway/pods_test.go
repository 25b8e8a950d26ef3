package gateway_test

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/internal/testport"
)

var database = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "db"}, Port: 5432}

// unusedAddress is one on which nobody listens.
func unusedAddress(t *testing.T) netip.AddrPort {
	t.Helper()
	return netip.MustParseAddrPort(testport.Reserve(t))
}

func tiersOf(c federation.ClusterName) []table.Tier {
	return []table.Tier{{Targets: []table.Target{{Cluster: c, Weight: 1}}}}
}

// awaitListening waits until the gateway has a listening socket on an address, without being its client.
func (n *node) awaitListening(t *testing.T, at netip.AddrPort) {
	t.Helper()
	await(t, "egress port "+at.String(), func() bool {
		return slices.ContainsFunc(n.gw.Sockets(), func(l *net.TCPListener) bool { return l.Addr().String() == at.String() })
	})
}

// routePod gives n a route to one pod of the database, and returns its egress address.
func (n *node) routePod(t *testing.T, cluster federation.ClusterName, name string) string {
	t.Helper()
	at := unusedAddress(t)
	n.publish(t, func(x *table.Table) {
		key := table.PodPort{Port: database, Pod: federation.PodID{Cluster: cluster, Name: name}}
		x.PodRoutes[key] = table.Route{Port: database, Pod: name, EgressPort: at.Port(), Tiers: tiersOf(cluster)}
	})
	n.awaitListening(t, at)
	return at.String()
}

// servePods exports the database: db-0 is ready, db-1 is not, and db-2 is dead.
func (n *node) servePods(t *testing.T) {
	t.Helper()
	pods := map[string]string{"db-2": unusedAddress(t).String()}
	for _, name := range []string{"db-0", "db-1"} {
		pods[name] = endpoint(t, named(name+"."+string(n.cluster)))
	}
	n.publish(t, func(x *table.Table) {
		x.Served[database] = table.Served{Port: database, Endpoints: []string{pods["db-0"]}, Pods: pods}
	})
}

// podPair is two clusters that both run the database.
func podPair(t *testing.T, change func(*gateway.Config)) (eu, east *node) {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	eu, east = startWith(t, ca, "eu-west", change), startWith(t, ca, "us-east", change)
	link(t, eu, east, east.address)
	eu.up(t, 1)
	eu.servePods(t)
	east.servePods(t)
	return eu, east
}

func wantAnswer(t *testing.T, address, from string) {
	t.Helper()
	if got, err := ask(address); err != nil || got != from+" hello" {
		t.Fatalf("got %q, %v; want an answer from %s", got, err, from)
	}
}

func wantReset(t *testing.T, address string) {
	t.Helper()
	if got, err := ask(address); err == nil || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("got %q, %v; want a reset", got, err)
	}
}

// hasLabel says whether any of a gateway's metrics has a label whose value contains text.
func (n *node) hasLabel(t *testing.T, text string) bool {
	t.Helper()
	families, err := n.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			for _, label := range m.GetLabel() {
				if strings.Contains(label.GetValue(), text) {
					return true
				}
			}
		}
	}
	return false
}

func TestPodRouteReachesExactlyItsPodReadyOrNot(t *testing.T) {
	eu, east := podPair(t, func(*gateway.Config) {})
	for _, cluster := range []federation.ClusterName{"eu-west", "us-east"} {
		for _, name := range []string{"db-0", "db-1"} {
			address := eu.routePod(t, cluster, name)
			for range 10 {
				wantAnswer(t, address, name+"."+string(cluster))
			}
		}
		wantReset(t, eu.routePod(t, cluster, "db-2"))
		wantReset(t, eu.routePod(t, cluster, "db-unknown"))
	}
	for _, n := range []*node{eu, east} {
		if n.hasLabel(t, "db-") {
			t.Errorf("%s has a pod's name in a metric's label", n.cluster)
		}
	}
}

func TestUnknownPodIsRefusedWithNoEndpoint(t *testing.T) {
	eu, _ := podPair(t, func(*gateway.Config) {})
	wantReset(t, eu.routePod(t, "us-east", "db-unknown"))
	if !eu.hasLabel(t, "NoEndpoint") {
		t.Error("no attempt has ended with NoEndpoint")
	}
}

func TestPodIsReachedThroughItsClustersOtherGateway(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	eu := start(t, ca, "eu-west")
	east := startGateways(t, ca, "us-east")
	joinGateways(t, []*node{eu}, east)
	east[0].servePods(t)
	east[1].publish(t, func(x *table.Table) { x.Served[database] = table.Served{Port: database} }) // its table is behind
	address := eu.routePod(t, "us-east", "db-1")
	for range 20 {
		wantAnswer(t, address, "db-1.us-east")
	}
}

func TestPodOfAClusterThatOnlyDialsOutIsReached(t *testing.T) {
	t.Parallel()
	ca := identitytest.NewCA(t, domain)
	eu, east := start(t, ca, "eu-west"), start(t, ca, "us-east")
	link(t, eu, east, unusedAddress(t).String())
	east.servePods(t)
	address := eu.routePod(t, "us-east", "db-1")
	await(t, "the pod's answer", func() bool { got, _ := ask(address); return got == "db-1.us-east hello" })
}

func TestDeadOrBusyPodDoesNotCountAgainstItsSiblings(t *testing.T) {
	eu, east := podPair(t, func(c *gateway.Config) { c.Resilience.MaxConnections = 1 })
	dead := eu.routePod(t, "us-east", "db-2")
	for range 30 {
		wantReset(t, dead)
	}
	if use := east.gw.Report().Uses[database]; use.Failed != 0 {
		t.Errorf("%d failures count against the service's health", use.Failed)
	}
	busy := eu.routePod(t, "us-east", "db-0")
	hold(t, busy)
	wantReset(t, busy) // its own breaker is full
	wantAnswer(t, eu.routePod(t, "us-east", "db-1"), "db-1.us-east")
}

func TestPodConnectionsOutliveConnectionDrain(t *testing.T) {
	eu, east := podPair(t, func(c *gateway.Config) { c.ConnectionDrain = 100 * time.Millisecond })
	replication := []net.Conn{hold(t, eu.routePod(t, "us-east", "db-1")), hold(t, eu.routePod(t, "eu-west", "db-1"))}
	east.serve(t, endpoint(t, named("east")))
	ordinary := hold(t, eu.route(t, "us-east"))
	eu.route(t, "eu-west")
	if _, err := ordinary.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("a connection whose route has moved was not retired: %v", err)
	}
	east.servePods(t) // a new table is reviewed
	for _, c := range replication {
		if _, err := talk(c); err != nil {
			t.Errorf("an older connection to a pod has ended too: %v", err)
		}
	}
}

func TestResidencyCutsPodConnectionsAtEitherEnd(t *testing.T) {
	for _, side := range []string{"egress", "ingress"} {
		t.Run(side, func(t *testing.T) {
			eu, east := podPair(t, func(*gateway.Config) {})
			eu.publish(t, func(x *table.Table) { delete(x.Served, database) }) // only the pod's route has the rules
			address := eu.routePod(t, "us-east", "db-1")
			p := partners{euPort: address, held: map[string]net.Conn{"to the pod": hold(t, address)}}
			map[string]*node{"egress": eu, "ingress": east}[side].publish(t, restrict)
			p.cutOff(t, 30*time.Second)
		})
	}
}
