//go:build bench

package gatewaybench

import (
	"context"
	"flag"
	"maps"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/e2e/wan/netns"
)

const roundTrip = 66 * time.Millisecond

var idleLink = flag.Duration("idle-link", 20*time.Second, "how long a tunnel idles before it carries 1 MiB")

// newFarWorld has an emulated link of 66 ms between the pairs' ends.
func newFarWorld(t *testing.T) *world {
	t.Helper()
	w, _ := newLinkedWorld(t, roundTrip)
	return w
}

// newLinkedWorld has an emulated link of any round trip, and returns the link too.
func newLinkedWorld(t *testing.T, rtt time.Duration) (*world, *wan.WAN) {
	t.Helper()
	spaces := map[wan.Site]*netns.NS{}
	space := func() *netns.NS {
		ns, err := netns.New()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(ns.Close)
		return ns
	}
	spaces["west"], spaces["east"] = space(), space()
	cfg := wan.DefaultConfig()
	cfg.Matrix = wan.Matrix{{From: "west", To: "east"}: rtt}
	cfg.Sites = map[wan.Site]netip.Prefix{"west": netip.MustParsePrefix("10.1.0.0/16"), "east": netip.MustParsePrefix("10.2.0.0/16")}
	link, err := wan.New(cfg, wan.Deps{Sites: spaces, Router: space()})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- link.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-ended })
	return newWorld(t, place{ns: spaces["west"], ip: "10.1.0.1"}, place{ns: spaces["east"], ip: "10.2.0.1"}), link
}

func rtts(d time.Duration) float64 { return d.Seconds() / roundTrip.Seconds() }

// firstByte is how long a client waits for the first byte of its answer, from connect() on;
// at is where it lives.
func (w *world) firstByte(at place, address string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	began := time.Now()
	c, err := at.dial(ctx, address)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(began.Add(20 * time.Second))
	err = echoOnce(c, []byte{doEcho})
	return time.Since(began), err
}

func (w *world) firstBytes(at place, address string) time.Duration {
	w.t.Helper()
	var all []time.Duration
	for range 15 {
		took, err := w.firstByte(at, address)
		if err != nil {
			w.t.Fatal(err)
		}
		all = append(all, took)
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// TestBenchFirstByte: the round trips until the first byte of an answer from another
// region, one connection after another.
func TestBenchFirstByte(t *testing.T) {
	w := newFarWorld(t)
	direct := w.firstBytes(w.east, w.endpoint) // no way to go, and no gateways
	ours := w.causeway()
	ways := map[string]string{"first_byte_early_rtts": ours.early, "first_byte_safe_rtts": ours.address}
	for _, p := range []*pair{w.haproxy(), w.nginx()} {
		ways["first_byte_"+p.name+"_rtts"] = p.address
	}
	took := costs{}
	var link []float64
	for range *rounds {
		// Two round trips on the same link without gateways: what is more than 66 ms is the
		// emulator's, and the machine's.
		trip := (w.firstBytes(w.west, w.endpoint) - direct) / 2
		link = append(link, trip.Seconds()*1000)
		for name, address := range ways {
			took[name] = append(took[name], (w.firstBytes(w.west, address)-direct).Seconds()/trip.Seconds())
		}
	}
	took.keep("first_byte", "RTT")
	line("first_byte_link", median(link), "ms")
	for _, name := range slices.Sorted(maps.Keys(took)) {
		line(name, median(took[name]), "RTT")
	}
}

// TestBenchIdleLink: 1 MiB to a client that comes after nobody has for a while. Senders use
// reno, which every kernel lets a namespace choose: as cubic, and unlike BBR, it forgets its
// window when a connection idles.
func TestBenchIdleLink(t *testing.T) {
	w := newFarWorld(t)
	for _, at := range []place{w.west, w.east} {
		if err := at.do(func() error { return os.WriteFile("/proc/sys/net/ipv4/tcp_congestion_control", []byte("reno"), 0) }); err != nil {
			t.Fatal(err)
		}
	}
	pairs := []*pair{w.causeway(), w.haproxy(), w.nginx()}
	took := costs{}
	for range min(*rounds, 3) {
		time.Sleep(*idleLink)
		for _, p := range pairs {
			began := time.Now()
			if err := w.download(p.address, 1<<20); err != nil {
				t.Fatalf("%s: %v", p.name, err)
			}
			took.add(p, time.Since(began).Seconds()*1000)
		}
	}
	took.print("idle_1mib", "ms")
	line("idle_1mib_ratio", took.ratio("haproxy"), "ratio")
}
