package hostdial_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/internal/hostdial"
)

const balancer = "gw.elb.example.org"

// world is a resolver and a network in memory. An address that is not in delays never answers.
type world struct {
	hostdial.Dialer

	mu      sync.Mutex
	zone    map[string][]netip.Addr
	slow    time.Duration // of each lookup
	queries []string
	delays  map[string]time.Duration // negative refuses
	dials   int
	open    int
}

func newWorld(addresses ...string) *world {
	w := &world{zone: map[string][]netip.Addr{}, delays: map[string]time.Duration{}}
	w.Lookup = w.lookup
	w.publish(balancer+".", addresses...)
	return w
}

func (w *world) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) publish(name string, addresses ...string) {
	w.with(func() {
		w.zone[name] = nil
		for _, a := range addresses {
			w.zone[name] = append(w.zone[name], netip.MustParseAddr(a))
		}
	})
}

func (w *world) lookup(ctx context.Context, name string) (answer []netip.Addr, _ error) {
	var slow time.Duration
	w.with(func() { w.queries, slow, answer = append(w.queries, name), w.slow, w.zone[name] })
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(slow):
	}
	if answer == nil {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return answer, nil
}

type conn struct {
	net.Conn
	w  *world
	to string
}

func (c conn) Close() error {
	c.w.with(func() { c.w.open-- })
	return nil
}

func (w *world) connect(ctx context.Context, address string) (net.Conn, error) {
	var delay time.Duration
	var answers bool
	w.with(func() { delay, answers = w.delays[address]; w.dials++ })
	switch {
	case !answers:
		<-ctx.Done()
		return nil, ctx.Err()
	case delay < 0:
		return nil, syscall.ECONNREFUSED
	}
	time.Sleep(delay) // too late to be called off
	w.with(func() { w.open++ })
	return conn{w: w, to: address}, nil
}

// dial has a tunnel's timeout. It returns where the connection led, and closes it.
func (w *world) dial(host string) (to string, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	began := time.Now()
	c, err := w.Race(ctx, host+":443", w.connect)
	if err != nil {
		return "", time.Since(began), err
	}
	return c.(conn).to, time.Since(began), c.Close()
}

func (w *world) reaches(t *testing.T, host, want string, within time.Duration) {
	t.Helper()
	if to, took, err := w.dial(host); to != want || took > within {
		t.Fatalf("reached %q after %s (%v), want %s within %s", to, took, err, want, within)
	}
}

// bubble runs f in virtual time, and lets the lookups that it leaves behind end.
func bubble(t *testing.T, f func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute)
		f(t)
	})
}

func TestADNSOutageDelaysNoDial(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld("192.0.2.1")
		w.delays["192.0.2.1:443"] = 0
		w.reaches(t, balancer, "192.0.2.1:443", 0)
		for _, outage := range []func(){func() { w.slow = time.Hour }, func() { w.slow, w.zone = 0, nil }} {
			w.with(outage)
			for range 3 {
				time.Sleep(24 * time.Hour)
				w.reaches(t, balancer, "192.0.2.1:443", 0)
			}
		}
		synctest.Wait()
		if slices.Contains(w.queries, balancer) {
			t.Errorf("the search list was walked: %q", w.queries)
		}
	})
}

func TestAResolverSlowerThanADialServesTheNextOne(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld("192.0.2.1")
		w.delays["192.0.2.1:443"], w.slow = 0, 1500*time.Millisecond
		if _, _, err := w.dial(balancer); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		w.reaches(t, balancer, "192.0.2.1:443", 500*time.Millisecond)
	})
}

func TestKeptNamesAreKnownBeforeTheirFirstDial(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld("192.0.2.1")
		w.delays["192.0.2.2:443"] = 0
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go w.Keep(ctx, func() []string { return []string{balancer + ":443", "192.0.2.9:443"} })
		synctest.Wait()
		w.publish(balancer+".", "192.0.2.2")
		time.Sleep(41 * time.Second)
		w.with(func() {
			if w.slow = time.Hour; len(w.queries) != 2 {
				t.Errorf("queries in 41 s: %q", w.queries)
			}
		})
		w.reaches(t, balancer, "192.0.2.2:443", 0)
	})
}

func TestDeadAddressesCostOneHeadStartOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld("192.0.2.1", "192.0.2.2", "2001:db8::1", "192.0.2.4")
		w.delays["192.0.2.2:443"], w.delays["192.0.2.4:443"] = -1, 0
		var total time.Duration
		for range 50 {
			to, took, err := w.dial(balancer)
			if total += took; to != "192.0.2.4:443" {
				t.Fatal(to, err)
			}
		}
		if total > 200*time.Millisecond {
			t.Errorf("two silent addresses cost %s", total)
		}
	})
}

func TestALongLinkIsDialledOnceAndLosersAreClosed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld("192.0.2.1", "192.0.2.2")
		w.delays["192.0.2.1:443"], w.delays["192.0.2.2:443"] = 400*time.Millisecond, 400*time.Millisecond
		for range 10 {
			if _, _, err := w.dial(balancer); err != nil {
				t.Fatal(err)
			}
		}
		w.with(func() {
			if w.dials != 11 || w.open != 0 {
				t.Errorf("%d attempts for 10 dials, %d connections left open", w.dials, w.open)
			}
		})
	})
}

func TestAHostThatMovesIsFoundAfterOneFailure(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld("192.0.2.1")
		w.delays["192.0.2.1:443"], w.delays["192.0.2.2:443"], w.slow = -1, 0, time.Millisecond
		if _, _, err := w.dial(balancer); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatal(err)
		}
		w.publish(balancer+".", "192.0.2.2")
		time.Sleep(2 * time.Second)
		if _, took, err := w.dial(balancer); !errors.Is(err, syscall.ECONNREFUSED) || took > 0 {
			t.Fatal(took, err)
		}
		time.Sleep(10 * time.Millisecond)
		w.reaches(t, balancer, "192.0.2.2:443", 0)
	})
}

func TestAHostThatHasLeftASilentAddressIsFoundWithinTheDial(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld("192.0.2.1")
		w.delays["192.0.2.1:443"], w.delays["192.0.2.2:443"] = 0, 0
		w.reaches(t, balancer, "192.0.2.1:443", 0)
		w.with(func() { delete(w.delays, "192.0.2.1:443") })
		w.publish(balancer+".", "192.0.2.2")
		time.Sleep(2 * time.Second)
		w.reaches(t, balancer, "192.0.2.2:443", 100*time.Millisecond)
	})
}

func TestNamesThatNeedTheSearchListStillResolve(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w := newWorld()
		w.delays["192.0.2.1:443"] = 0
		for _, host := range []string{"gateway", "gateway.mesh.svc", "gateway.mesh"} {
			w.publish(host, "192.0.2.1")
			w.reaches(t, host, "192.0.2.1:443", 0)
		}
		w.reaches(t, "192.0.2.1", "192.0.2.1:443", 0)
		if _, took, err := w.dial("nowhere.invalid"); err == nil || took > 0 {
			t.Error(took, err)
		}
		if want := []string{"gateway", "gateway.mesh.svc", "gateway.mesh.", "gateway.mesh"}; !slices.Equal(w.queries, want) {
			t.Errorf("queries %q, want %q", w.queries, want)
		}
		for range 2 {
			if _, _, err := w.dial(balancer); err == nil || !strings.Contains(err.Error(), "no such host") {
				t.Errorf("an unknown name: %v", err)
			}
		}
	})
}

func TestDialUsesTheSystemsResolver(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	c, err := new(hostdial.Dialer).Dial(t.Context(), "localhost:"+port)
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
}
