package gateway_test

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/tunnel/transit"
)

func TestCallsGoOnThroughACutLinkAndReturnWithoutAFailure(t *testing.T) {
	t.Parallel()
	s := newTriangle(t, false)
	wantAnswer(t, s.egress, "east")
	if v := s.eu.path("us-east", "us-west"); v.State != "" {
		t.Fatalf("a relayed path beside a direct one that works: %+v", v)
	}

	s.direct.cut.Store(true)
	wantAnswer(t, s.egress, "east") // it has begun on the direct path
	s.awaitRelayed(t)
	if got := s.eu.gw.Report(); len(got.Relayed) != 1 || got.Relayed[0].Cluster != "us-east" || got.Relayed[0].Via != "us-west" || len(got.Paths) != 2 {
		t.Errorf("the operator is told of %+v beside %+v", got.Relayed, got.Paths)
	}
	t.Run("HTTP", s.carriesHTTP)
	t.Run("UDP", s.carriesUDP)
	t.Run("bulk", s.carriesBulk)

	relayed := hold(t, s.egress)
	stop := keepAsking(t, s.egress)
	s.direct.cut.Store(false)
	s.eu.awaitPath(t, "us-east", "", table.PathUp)
	stop()
	wantTalk(t, relayed)
	_ = relayed.Close()
	hold(t, s.egress)
	await(t, "a new connection on the direct path, and none on the relayed one", func() bool {
		return s.eu.path("us-east", "").InUse == 1 && s.eu.path("us-east", "us-west").InUse == 0
	})
}

// Without a warm tunnel the client waits for a dial, which may time out before the path is found down. A stall of the
// gateway delays that verdict, and so does the change to fast heartbeats that a new route causes here.
func TestACallWhoseDialMeetsACutLinkIsRelayed(t *testing.T) {
	t.Parallel()
	s := newIdleTriangle(t, false)
	s.direct.cut.Store(true)
	await(t, "half of the path's timeout", func() bool { return s.eu.path("us-east", "").Silence > 1500*time.Millisecond })
	wantAnswer(t, s.imports(t, port, ""), "east")
}

func (s *triangle) carriesHTTP(t *testing.T) {
	web := federation.ServicePort{Service: port.Service, Port: 8080}
	s.east.publish(t, func(x *table.Table) {
		x.Served[web] = table.Served{Port: web, HTTP: true, Endpoints: []string{httpPod(t, "east")}}
	})
	imported := &httpImport{consumer: s.eu, exporter: s.east, address: s.imports(t, web, "http")}
	for _, v := range []httpVersion{http1, h2c} {
		if got := imported.once(t, v, http.MethodPost, "/"); got.status != http.StatusOK || got.header.Get("Server") != "east" {
			t.Errorf("%s: %+v", v, got)
		}
	}
}

func (s *triangle) carriesUDP(t *testing.T) {
	pod, egress, client := listenUDP(t, "127.0.0.1"), listenUDP(t, "127.0.0.1"), listenUDP(t, "127.0.0.1")
	to, dns := egress.LocalAddr().(*net.UDPAddr), port
	_ = egress.Close()
	dns.Protocol = federation.UDP
	s.east.publish(t, func(x *table.Table) {
		x.Served[dns] = table.Served{Port: dns, Endpoints: []string{pod.LocalAddr().String()}}
	})
	s.eu.publish(t, func(x *table.Table) {
		x.Routes[dns] = table.Route{Port: dns, EgressPort: to.AddrPort().Port(), Tiers: tiersOf("us-east")}
	})
	buf := make([]byte, 16)
	await(t, "a datagram's echo", func() bool {
		_, _ = client.WriteToUDP([]byte("query"), to)
		_ = pod.SetReadDeadline(time.Now().Add(time.Second))
		n, from, err := pod.ReadFromUDP(buf)
		if err != nil {
			return false
		}
		_, _ = pod.WriteToUDP(buf[:n], from)
		_ = client.SetReadDeadline(time.Now().Add(time.Second))
		n, _ = client.Read(buf)
		return string(buf[:n]) == "query"
	})
}

func (s *triangle) carriesBulk(t *testing.T) {
	upload := federation.ServicePort{Service: port.Service, Port: 81}
	s.east.publish(t, func(x *table.Table) {
		x.Served[upload] = table.Served{Port: upload, Endpoints: []string{rawPod(t, digest)}}
	})
	c, sent := open(t, s.imports(t, upload, "")), slices.Repeat([]byte("0123456789abcdef"), 1<<18)
	defer func() { _ = c.Close() }()
	if got, err := whole(c, sent); err != nil || got != digestOf(sent) {
		t.Errorf("the pod has got %q, %v", got, err)
	}
	await(t, "the relay to count all bytes", func() bool { // it does so after each write
		return s.west.count(t, "causeway_transit_bytes_total", "eu-west") >= float64(len(sent))
	})
}

func TestARelayJoinsTwoClustersThatOnlyDialOut(t *testing.T) {
	t.Parallel()
	s := newTriangle(t, true)
	s.awaitRelayed(t)
	keepAsking(t, s.egress)()
}

// A firewall refuses the dials of eu-west, and the connections of us-east pass.
func TestTheTargetsOwnTunnelsGoBeforeARelay(t *testing.T) {
	t.Parallel()
	s := newTriangle(t, false)
	s.eu.publish(t, func(x *table.Table) { x.Peers["us-east"] = peer(s.east, refusingAddress(t)) })
	s.eu.awaitPath(t, "us-east", "", table.PathDown)
	await(t, "a connection on a tunnel of us-east's", func() bool {
		c := hold(t, s.egress)
		defer func() { _ = c.Close() }()
		return s.eu.path("us-east", "").InUse == 1
	})
}

// attest puts the named peers into the EU, and all others into the US.
func attest(x *table.Table, inEU ...federation.ClusterName) {
	for name, p := range x.Peers {
		p.Place = table.Place{Attested: true, Location: federation.Location{Jurisdiction: "US"}}
		if slices.Contains(inEU, name) {
			p.Place.Jurisdiction = "EU"
		}
		x.Peers[name] = p
	}
}

// Only one end knows of the rule.
func TestEachEndKeepsAServiceFromARelayOutsideItsResidency(t *testing.T) {
	t.Parallel()
	inParallel(t, []string{"egress", "ingress"}, func(t *testing.T, side string) {
		s := newTriangle(t, true)
		n := map[string]*node{"egress": s.eu, "ingress": s.east}[side]
		n.publish(t, func(x *table.Table) { restrict(x); attest(x, "eu-west", "us-east", "us-west") })
		s.awaitRelayed(t)
		established := hold(t, s.egress)

		n.publish(t, func(x *table.Table) { attest(x, "eu-west", "us-east") })
		wantEnded(t, established)
		wantReset(t, s.egress)
		if v := s.eu.path("us-east", "us-west"); v.State != table.PathUp {
			t.Errorf("the call has failed for want of a path, not by the rule: %+v", v)
		}
	})
}

func TestARelaysRefusalNamesItsCause(t *testing.T) {
	t.Parallel()
	s := newTriangle(t, true)
	s.awaitRelayed(t)
	established, relay := hold(t, s.egress), s.pathToRelay(t)
	refuses := func(paths ownPaths, to federation.ClusterName, instance, cause string) {
		t.Helper()
		if _, err := paths.onward(t.Context(), to, instance); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s of %s: %v, want %q", instance, to, err, cause)
		}
		_ = established.SetDeadline(time.Now().Add(time.Minute)) // filling the relay may have used up the last one
		wantTalk(t, established)
		wantAnswer(t, s.egress, "east")
	}
	refuses(relay, "mars", "gw-1", "relay us-west: the target is no gateway of a member")
	refuses(relay, "us-east", "gw-7", "no gateway of a member")
	refuses(relay, "eu-west", "gw-1", "no gateway of a member")

	relayed := s.pathTo(t, s.east, func(ctx context.Context) (net.Conn, error) { return relay.onward(ctx, "us-east", "gw-1") })
	s.east.publish(t, func(x *table.Table) { x.Transit = true })
	refuses(relayed, "us-west", "gw-1", "relay us-east: a relayed tunnel is not relayed again")

	var taken []net.Conn
	for len(taken) < transit.MaxClusterTunnels {
		conn, err := relay.onward(t.Context(), "us-east", "gw-1")
		if err != nil {
			break
		}
		taken = append(taken, conn)
	}
	if len(taken) < transit.MaxClusterTunnels-32 { // the paths above have the others
		t.Errorf("only %d tunnels were relayed", len(taken))
	}
	refuses(relay, "us-east", "gw-1", "at its limit of relayed tunnels")
	for _, conn := range taken {
		_ = conn.Close()
	}

	s.west.publish(t, func(x *table.Table) { x.Transit = false })
	refuses(relay, "us-east", "gw-1", "set spec.gateway.transit")
}

// The relay's Drain is a minute: it ends sooner only if the tunnels leave it.
func TestTunnelsLeaveARelaysGatewayThatDrains(t *testing.T) {
	t.Parallel()
	s := newTriangle(t, false)
	s.direct.cut.Store(true)
	s.awaitRelayed(t)
	second := startWith(t, s.ca, "us-west", func(c *gateway.Config) { c.Instance = "gw-2" })
	second.publish(t, func(x *table.Table) { x.Transit, x.Peers = true, s.west.table.Peers })
	for _, n := range []*node{s.eu, s.east} {
		n.publish(t, func(x *table.Table) {
			relay := x.Peers["us-west"]
			relay.Gateways = append(slices.Clone(relay.Gateways), federation.GatewayAddress{Instance: "gw-2", Address: second.address})
			x.Peers["us-west"] = relay
		})
	}
	second.up(t, 2)
	s.eu.up(t, 3)
	established, stop := hold(t, s.egress), keepAsking(t, s.egress)

	s.west.stop()
	await(t, "tunnels at the other gateway", func() bool { return second.count(t, "causeway_transit_bytes_total", "eu-west") > 0 })
	wantTalk(t, established)
	_ = established.Close()
	select {
	case <-s.west.done:
	case <-time.After(30 * time.Second):
		t.Error("the relay's gateway still waits for its tunnels")
	}
	stop()
}

// A relayed tunnel never ends by itself, and a rotation of keys waits for the tunnel under it.
func TestRelayedTunnelsLeaveACarrierThatIsDueForRenewal(t *testing.T) {
	t.Parallel()
	s := newTriangle(t, false)
	relay := s.pathToRelay(t)
	relayed := s.pathTo(t, s.east, func(ctx context.Context) (net.Conn, error) { return relay.onward(ctx, "us-east", "gw-1") })
	var carriers []*tunnel.Tunnel
	relay.Review(func(carrier *tunnel.Tunnel) error {
		if len(carrier.Streams()) == 0 {
			return nil
		}
		carriers = append(carriers, carrier)
		return tunnel.ErrOld
	})
	if len(carriers) == 0 {
		t.Fatal("no tunnel carries another")
	}
	await(t, "the end of the old carriers", func() bool {
		relayed.Renew((*tunnel.Tunnel).CarrierEnds)
		return !slices.ContainsFunc(carriers, func(c *tunnel.Tunnel) bool { return c.Err() == nil })
	})
}
