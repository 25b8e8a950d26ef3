package gateway_test

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// drilled is a consumer whose service is served by us-east, and by us-west behind it.
func drilled(t *testing.T) (consumer *node, egress string) {
	t.Helper()
	return drilledWith(t, hasty)
}

func drilledWith(t *testing.T, change func(*gateway.Config)) (consumer *node, egress string) {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	consumer = startWith(t, ca, "eu-west", change)
	for _, cluster := range []federation.ClusterName{"us-east", "us-west"} {
		n := start(t, ca, cluster)
		link(t, consumer, n, n.address)
		n.serve(t, endpoint(t, named(string(cluster))))
	}
	egress = consumer.route(t, "us-east", "us-west")
	consumer.up(t, 2)
	return consumer, egress
}

func drillOrder(kind federation.FaultKind, inject bool) []federation.Order {
	return []federation.Order{{
		Drill: "region", Run: "1", Inject: inject, Measure: true, TTL: federation.FaultTTL, Longest: time.Minute, Slow: 10 * time.Second,
		Fault: federation.Fault{Kind: kind}, Cuts: []federation.Cut{{Cluster: "us-east", Deaf: true}},
	}}
}

// reading waits until the consumer's one reading is as wanted; the order is renewed
// meanwhile, as an operator does.
func (n *node) reading(t *testing.T, what string, orders []federation.Order, ok func(federation.DrillReading) bool) (got federation.DrillReading) {
	t.Helper()
	renewed := time.Time{}
	defer func() {
		if t.Failed() {
			t.Logf("the last reading: %+v; paths: %+v", got, n.gw.Paths())
		}
	}()
	await(t, what, func() bool {
		if orders != nil && time.Since(renewed) > time.Second {
			n.feed.Order(orders)
			renewed = time.Now()
		}
		all := n.gw.Report().Drills
		if len(all) == 1 {
			got = all[0]
		}
		return len(all) == 1 && ok(got)
	})
	return got
}

func servedBy(t *testing.T, egress, want string) {
	t.Helper()
	await(t, "an answer of "+want, func() bool {
		got, err := ask(egress)
		return err == nil && got == want+" hello"
	})
}

func TestADrillMovesTrafficAndMeasuresIt(t *testing.T) {
	for _, kind := range []federation.FaultKind{federation.FaultBlackHole, federation.FaultRefuse} {
		t.Run(string(kind), func(t *testing.T) {
			n, egress := drilled(t)
			n.reading(t, "a baseline", drillOrder(kind, false), func(r federation.DrillReading) bool { return r.From == "us-east" && r.Before != nil })
			r := n.reading(t, "the recovery", drillOrder(kind, true), func(r federation.DrillReading) bool {
				return r.Steady > 0 && r.To == "us-west" && r.Decided > 0
			})
			if !r.Injected || r.Detected == 0 || r.Connections == 0 {
				t.Errorf("%+v", r)
			}
			servedBy(t, egress, "us-west")
			r = n.reading(t, "the way back", drillOrder(kind, false), func(r federation.DrillReading) bool { return r.Lifted && r.Failback > 0 })
			t.Logf("%d of %d new connections failed, steady after %s, home after %s", r.Failed, r.Connections, r.Steady, r.Failback)
			servedBy(t, egress, "us-east")
		})
	}
}

// Nobody renews the order: the operator, the coordinator or the policy store is dead.
func TestADrillEndsWithNobodyAlive(t *testing.T) {
	t.Parallel()
	n, egress := drilled(t)
	n.feed.Order(drillOrder(federation.FaultBlackHole, true))
	servedBy(t, egress, "us-west")
	began := time.Now()
	n.feed.Silence()
	servedBy(t, egress, "us-east")
	if faults := n.gw.Report().Faults; len(faults) != 1 || faults[0].Failure == "" {
		t.Errorf("of a fault that has ended before its time it reports %+v", faults)
	}
	t.Logf("home again %s after the last word", time.Since(began).Round(10*time.Millisecond))
}

// MySQL blocks a host whose connections say nothing.
func TestNoPodSeesTheProbesOfAPortThatIsNotHTTP(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	consumer := startWith(t, ca, "eu-west", hasty)
	var seen atomic.Int32
	pod := endpoint(t, func(net.Conn) { seen.Add(1) })
	exporter := start(t, ca, "us-east")
	link(t, consumer, exporter, exporter.address)
	exporter.serve(t, pod)
	consumer.serve(t, pod)
	consumer.route(t, "us-east", "eu-west")
	consumer.up(t, 1)
	seen.Store(0) // route has connected as a client
	const kind = federation.FaultRefuse
	consumer.reading(t, "a baseline", drillOrder(kind, false), func(r federation.DrillReading) bool { return r.From == "us-east" && r.Before != nil })
	consumer.reading(t, "the recovery", drillOrder(kind, true), func(r federation.DrillReading) bool { return r.Steady > 0 && r.To == "eu-west" })
	if n := seen.Load(); n > 0 {
		t.Errorf("the pod has got %d connections", n)
	}
}
