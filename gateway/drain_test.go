package gateway_test

import (
	"net"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// The only gateway of a cluster is going: until its delay is over it serves what
// peers open, on their tunnels and on new ones, though it has said DRAIN.
func TestLeavingGatewayServesPeersUntilItsDelayIsOver(t *testing.T) {
	t.Parallel()
	ca := identitytest.NewCA(t, domain)
	const delay = 10 * time.Second // busy machines
	consumer := start(t, ca, "eu-west")
	east := startWith(t, ca, "us-east", func(c *gateway.Config) { c.ShutdownDelay = delay })
	link(t, consumer, east, east.address)
	egress := consumer.route(t, "us-east")
	consumer.up(t, 1)
	east.serve(t, endpoint(t, named("east")))
	began := time.Now()
	east.stop()
	await(t, "DRAIN at the peer", func() bool { return consumer.gw.Paths()[0].Draining })
	if ready, why := east.gw.Ready(); ready || why != "draining" {
		t.Errorf("it says it is ready: %s", why)
	}
	served := 0
	for got, err := ask(egress); err == nil; got, err = ask(egress) {
		if got != "east hello" {
			t.Fatalf("client %d got %q", served, got)
		}
		served++
		<-time.After(10 * time.Millisecond) // each of them uses up a port of the machine's
	}
	if took := time.Since(began); served == 0 || took < delay {
		t.Fatalf("%d clients were served, and the next was not, %s after the end was asked for", served, took)
	}
	err := <-east.done
	east.done <- err
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ask(egress); err == nil {
		t.Fatal("somebody answers after the end")
	}
}

// A gateway that drains leaves the table before its clients leave it.
func TestStreamsOutliveTheirGatewaysPlaceInTheTable(t *testing.T) {
	_, consumer, east, egress := pair(t)
	east.serve(t, endpoint(t, named("east")))
	c, err := net.Dial("tcp", egress)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if got, err := talk(c); err != nil || got != "east hello" {
		t.Fatalf("%q, %v", got, err)
	}
	consumer.publish(t, func(x *table.Table) {
		p := x.Peers["us-east"]
		p.Gateways = nil
		x.Peers["us-east"] = p
	})
	if _, err := ask(egress); err == nil {
		t.Fatal("a gateway that is in no table takes new clients")
	}
	if got, err := talk(c); err != nil || got != "east hello" {
		t.Fatalf("the client of a gateway that has left the table gets %q, %v", got, err)
	}
	consumer.publish(t, func(x *table.Table) { delete(x.Peers, "us-east") })
	await(t, "the client of a cluster that is no member any more to be cut", func() bool { // the review follows the table
		_, err := talk(c)
		return err != nil
	})
}

// leaving has a client of eu-west at us-east, whose gateway reaches the other one through way.
func leaving(t *testing.T, way func(address string) string) (consumer, east *node, held net.Conn) {
	ca := identitytest.NewCA(t, domain)
	consumer = startWith(t, ca, "eu-west", func(c *gateway.Config) { c.Drain = time.Minute })
	east = start(t, ca, "us-east")
	link(t, consumer, east, east.address)
	east.publish(t, func(x *table.Table) { x.Peers["eu-west"] = peer(consumer, way(consumer.address)) })
	egress := consumer.route(t, "us-east")
	consumer.up(t, 1)
	east.up(t, 1)
	east.serve(t, endpoint(t, named("east")))
	return consumer, east, hold(t, egress)
}

// goOn expects answers while what follows from a lost path is drawn.
func goOn(t *testing.T, held net.Conn) {
	t.Helper()
	for range 100 {
		if got, err := talk(held); err != nil || got != "east hello" {
			t.Fatalf("the client gets %q, %v", got, err)
		}
	}
	_ = held.Close()
}

// Its port is closed, and its own clients stay for as long as its drain allows. Peers of the
// version before would reset them if it did not answer any more.
func TestClientsOfALeavingGatewayOutliveItsPort(t *testing.T) {
	consumer, east, held := leaving(t, func(address string) string { return address })
	consumer.stop()
	await(t, "the port to be closed", func() bool {
		c, err := net.Dial("tcp", consumer.address)
		if err == nil {
			_ = c.Close()
		}
		return err != nil
	})
	closed := time.Now()
	await(t, "its peer to hear it long after", func() bool {
		path := east.gw.Paths()[0]
		return time.Since(closed) > 2*time.Second && path.State == table.PathUp && path.Draining && path.Silence < time.Second
	})
	goOn(t, held)
}

func TestClientsOutliveTheWayBackToTheirGateway(t *testing.T) {
	t.Parallel()
	cut := func() {}
	_, east, held := leaving(t, func(address string) string {
		address, cut = blackhole(t, address)
		return address
	})
	cut()
	await(t, "the way back to be down", func() bool { return east.gw.Paths()[0].State == table.PathDown })
	goOn(t, held)
}
