package udp_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/egress"
)

// nearAndFar runs a test with pods in the client's own cluster, and with pods in another one.
func nearAndFar(t *testing.T, test func(t *testing.T, c *consumer, owner *side)) {
	t.Run("own cluster", func(t *testing.T) {
		c := newWorld(t).consumer(freePort(), nil, nil)
		test(t, c, &c.side)
	})
	t.Run("other cluster", func(t *testing.T) {
		w := newWorld(t)
		east := w.region("east")
		test(t, w.consumer(freePort(), nil, east), &east.side)
	})
}

func TestDatagramsKeepTheirBoundaries(t *testing.T) {
	nearAndFar(t, func(t *testing.T, c *consumer, owner *side) {
		owner.serve(table.Served{Endpoints: []string{echo(t)}})
		long := dial(t, c.at)
		for _, size := range []int{0, 1, 512, 16382, 16383, 65507, 0} {
			data := make([]byte, size)
			rand.Read(data)
			for _, from := range []client{long, dial(t, c.at)} {
				if got := from.ask(string(data)); got != string(data) {
					t.Fatalf("%d bytes came back as %d other ones", size, len(got))
				}
			}
		}
		if out, in := c.count("gateway_udp_datagrams_total", "out"), c.count("gateway_udp_datagrams_total", "in"); out != 14 || in != 14 {
			t.Errorf("counted %d datagrams out and %d in, want 14 each", out, in)
		}
	})
}

func TestAFlowStaysWithItsPodUntilThatLeaves(t *testing.T) {
	nearAndFar(t, func(t *testing.T, c *consumer, owner *side) {
		pods := map[string]string{"a": named(t, "a"), "b": named(t, "b")}
		owner.serve(table.Served{Endpoints: []string{pods["a"], pods["b"]}})
		from := dial(t, c.at)
		first := from.ask("who")
		for range 20 {
			if got := from.ask("who"); got != first {
				t.Fatalf("%q, and then %q", first, got)
			}
		}
		other := map[byte]string{'a': "b", 'b': "a"}[first[0]]
		owner.serve(table.Served{Endpoints: []string{pods[other]}})
		from.awaitPod(other)
	})
}

func TestAffinityKeepsAllPortsOfAClientOnOnePodUnlessThatRefuses(t *testing.T) {
	nearAndFar(t, func(t *testing.T, c *consumer, owner *side) {
		served, stops := table.Served{Affinity: true}, map[string]func(){}
		for _, name := range []string{"a", "b"} {
			address, stop := pod(t, func([]byte, net.Addr) []byte { return []byte(name + " ") })
			served.Endpoints, stops[name] = append(served.Endpoints, address), stop
		}
		owner.serve(served)
		from := dial(t, c.at)
		own := from.who()
		for range 20 {
			if got := dial(t, c.at).who(); got != own {
				t.Fatalf("pod %s, and then %s", own, got)
			}
		}
		stops[own]()
		from.awaitPod(map[string]string{"a": "b", "b": "a"}[own])
	})
}

func TestANamedPodIsReachedThoughItIsNotReady(t *testing.T) {
	nearAndFar(t, func(t *testing.T, c *consumer, owner *side) {
		owner.serve(table.Served{Endpoints: []string{named(t, "ready")}, Pods: map[string]string{"db-0": named(t, "db-0")}})
		c.sync(t, func(x *table.Table) {
			route := x.Routes[dns]
			route.Pod, x.Routes = "db-0", nil
			x.PodRoutes = map[table.PodPort]table.Route{{Port: dns, Pod: federation.PodID{Cluster: owner.name, Name: "db-0"}}: route}
		})
		from := dial(t, c.at)
		if got := from.who(); got != "db-0" {
			t.Fatalf("answered by %s", got)
		}
		owner.serve(table.Served{Pods: map[string]string{"db-0": named(t, "recreated")}})
		from.awaitPod("recreated")
	})
}

func TestAFlowMovesToTheNextRegion(t *testing.T) {
	for name, fault := range map[string]func(c *consumer, east *region, stopPod func()){
		"the region is lost":           func(c *consumer, east *region, _ func()) { c.lose(east) },
		"its gateway shuts down":       func(_ *consumer, east *region, _ func()) { east.stop() },
		"its only pod closes the port": func(_ *consumer, _ *region, stopPod func()) { stopPod() },
		"it has no pod any more":       func(_ *consumer, east *region, _ func()) { east.serve(table.Served{}) },
		"the egress forbids it":        func(c *consumer, east *region, _ func()) { c.forbidden.Store(east.name) },
		"its ingress forbids us":       func(_ *consumer, east *region, _ func()) { east.forbidden.Store(home) },
		"the route prefers the other": func(c *consumer, _ *region, _ func()) {
			c.change(func(x *table.Table) {
				route := x.Routes[dns]
				route.Tiers = []table.Tier{route.Tiers[1], route.Tiers[0]}
				x.Routes[dns] = route
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			address, stopPod := pod(t, func([]byte, net.Addr) []byte { return []byte("east ") })
			east, west := w.region("east", address), w.region("west", named(t, "west"))
			c := w.consumer(freePort(), func(cfg *egress.Config) {
				if strings.HasPrefix(name, "the route") {
					cfg.ConnectionDrain = 50 * time.Millisecond
				}
			}, east, west)
			from := dial(t, c.at)
			for range 3 { // more than a lookup
				if got := from.who(); got != "east" {
					t.Fatalf("answered by %s", got)
				}
			}
			fault(c, east, stopPod)
			from.awaitPod("west")
			eventually(t, "the end of the flow in east", func() bool { return east.count("gateway_udp_flows") == 0 })
		})
	}
}

func TestTheFirstDatagramPassesThoseThatCannotTakeIt(t *testing.T) {
	w := newWorld(t)
	forbidden := w.region("forbidden", named(t, "forbidden"))
	c := w.consumer(freePort(), nil, forbidden, w.region("empty"), w.region("west", named(t, "west")))
	c.forbidden.Store(forbidden.name)
	if got := dial(t, c.at).who(); got != "west" {
		t.Errorf("answered by %s", got)
	}
	if n := forbidden.count("gateway_udp_datagrams_total"); n != 0 {
		t.Errorf("%d datagrams went to the forbidden cluster", n)
	}
}

func TestDatagramsThatNobodyTakesAreCounted(t *testing.T) {
	w := newWorld(t)
	c := w.consumer(freePort(), nil, w.region("empty"))
	from := dial(t, c.at)
	for range 5 {
		must(from.Write([]byte("anybody?")))
	}
	eventually(t, "five drops and no flow", func() bool {
		return c.count("gateway_udp_dropped_datagrams_total", "unreachable") == 5 && c.count("gateway_udp_flows") == 0
	})
}

// 700 datagrams are what 10,000 a second bring during a round trip of 66 ms.
func TestWhatComesWhileAStreamOpensArrivesInOrder(t *testing.T) {
	var mu sync.Mutex
	var got, want []string
	address, _ := pod(t, func(datagram []byte, _ net.Addr) []byte {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, string(datagram))
		return nil
	})
	w := newWorld(t)
	c := w.consumer(freePort(), nil, w.region("east", address))
	from := dial(t, c.at)
	c.gate.Lock()
	for i := range 700 {
		want = append(want, fmt.Sprintf("%512d", i))
		must(from.Write([]byte(want[i])))
		if i%100 == 99 {
			eventually(t, "the egress to read", func() bool { return c.count("gateway_udp_datagrams_total") == i+1 })
		}
	}
	c.gate.Unlock()
	eventually(t, "all datagrams in order", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return slices.Equal(got, want)
	})
}

func TestTheLookupsOfABusyResolverAreSoonForgottenAtBothEnds(t *testing.T) {
	w := newWorld(t)
	east := w.region("east", echo(t))
	c := w.consumer(freePort(), nil, east)
	for range 520 { // more than an eighth of the table
		dial(t, c.at).ask("A?")
	}
	eventually(t, "the end of some flows", func() bool {
		ended := c.count("gateway_udp_flows_ended_total", "idle")
		return ended >= 8 && east.count("gateway_connections_total", "ok") == ended
	})
}

func TestAnswersComeFromTheAddressThatWasAsked(t *testing.T) {
	ips := []string{"127.9.9.9"}
	if v6, err := net.ListenPacket("udp6", "[::1]:0"); err == nil {
		_ = v6.Close()
		ips = append(ips, "::1")
	} else {
		t.Log("IPv4 only:", err)
	}
	for name, tc := range map[string]struct{ local, second string }{"two addresses": {"127.9.9.9", "::1"}, "unspecified": {"0.0.0.0", "::"}} {
		t.Run(name, func(t *testing.T) {
			at := netip.AddrPortFrom(netip.MustParseAddr(tc.local), freePort().Port())
			c := newWorld(t).consumer(at, func(cfg *egress.Config) {
				if second := netip.MustParseAddr(tc.second); !second.IsUnspecified() && len(ips) > 1 {
					cfg.SecondLocal = second
				}
			}, nil)
			c.serve(table.Served{Endpoints: []string{echo(t)}})
			for _, ip := range ips {
				for _, text := range []string{"hello", ""} {
					if got := dial(t, netip.AddrPortFrom(netip.MustParseAddr(ip), at.Port())).ask(text); got != text {
						t.Errorf("%s answered %q to %q", ip, got, text)
					}
				}
			}
		})
	}
}

func TestAPortWithoutTargetsIsClosedAndItsFlowsEnd(t *testing.T) {
	nearAndFar(t, func(t *testing.T, c *consumer, owner *side) {
		owner.serve(table.Served{Endpoints: []string{echo(t)}})
		from := dial(t, c.at)
		from.ask("hello")
		c.sync(t, func(x *table.Table) { x.Routes[dns] = table.Route{Port: dns, EgressPort: c.at.Port()} })
		must(from.Write([]byte("hello")))
		if _, err := from.read(timeout); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("got %v, want a refusal", err)
		}
		eventually(t, "the end of the flow", func() bool { return owner.count("gateway_udp_flows_ended_total", "closed") == 1 })
	})
}

func TestASuccessorTakesThePortAndIdleFlowsDelayNoShutdown(t *testing.T) {
	w := newWorld(t)
	east := w.region("east", echo(t))
	old := w.consumer(freePort(), nil, east)
	from := dial(t, old.at)
	for range 3 {
		from.ask("hello")
	}
	w.consumer(old.at, nil, east)
	old.stop() // Drain is an hour
	if n := old.count("gateway_udp_flows_ended_total", "shutdown"); n != 1 {
		t.Errorf("%d flows ended for the shutdown, want 1", n)
	}
	if got := from.ask("again"); got != "again" {
		t.Errorf("the successor answered %q", got)
	}
}

func TestAUDPPortIsNotProbed(t *testing.T) {
	w := newWorld(t)
	c := w.consumer(freePort(), nil, w.region("east", echo(t)))
	if _, attempts, _, err := c.egress.Probe(t.Context(), dns); err == nil || attempts != 0 {
		t.Errorf("got %v after %d attempts, want an error and none", err, attempts)
	}
}
