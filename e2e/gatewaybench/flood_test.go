//go:build bench

package gatewaybench

import (
	"context"
	"crypto/tls"
	"flag"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
)

const (
	goodRate = 200             // new clients a second
	patience = 2 * time.Second // of each of them
	overload = 3               // times what the ingress could do
)

var floodFor = flag.Duration("flood", 10*time.Second, "how long TestBenchFlood floods each pair")

// TestBenchFlood: clients go on while strangers, each from an address of its own, begin
// three times as many handshakes as the ingress could answer with a core. The ingress has that
// core to itself; who floods, clients and egress share the other one.
func TestBenchFlood(t *testing.T) {
	stayOn(t, 0)
	near, far := loopback, loopback
	near.core, far.core = "0", "1"
	w := newWorld(t, near, far)
	framed := w.ca.Source(id(west, identity.RoleGateway)).ClientConfig(func(identity.ID) error { return nil },
		federation.GatewayServerName(fed, east), federation.ALPNTunnel)
	framed.CurvePreferences = []tls.CurveID{tls.X25519}
	plain := framed.Clone()
	plain.NextProtos = nil
	pairs := []func() *pair{w.causeway, w.haproxy, w.nginx}
	if *only {
		pairs = pairs[:1]
	}
	for _, start := range pairs {
		p := start()
		flood := strangers{address: p.ingress, hello: hello(t, plain)}
		if p.early != "" {
			flood.hello = hello(t, framed)
		}
		before := p.receive.cpu()
		for range handshakes {
			flood.begin(t.Context())
		}
		capacity := handshakes / (p.receive.cpu() - before).Seconds()
		flood.rate = overload * capacity
		flood.begun.Store(0)
		calm := w.visit(p, *floodFor/2)
		ctx, end := context.WithCancel(t.Context())
		var work sync.WaitGroup
		work.Go(func() { flood.run(ctx) })
		began := time.Now()
		under := w.visit(p, *floodFor)
		offered := float64(flood.begun.Load()) / time.Since(began).Seconds()
		end()
		work.Wait()
		line("flood_offered_"+p.name, offered/capacity, "x capacity")
		if offered < 0.9*flood.rate {
			t.Errorf("%s: invalid: %.0f handshakes/s were begun, %.0f are needed", p.name, offered, flood.rate)
		}
		line("flood_capacity_"+p.name, capacity, "handshakes/s")
		line("flood_calm_p99_"+p.name, 1000*calm.p99(), "ms")
		line("flood_p99_"+p.name, 1000*under.p99(), "ms")
		if under.percent() < 100 {
			w.explain(p)
		}
		name := "flood_success_percent"
		if p.name != "causeway" {
			name += "_" + p.name
		}
		line(name, under.percent(), "%")
	}
}

// stayOn keeps this process, with what it starts, on one processor until the test ends.
func stayOn(t *testing.T, core int) {
	t.Helper()
	if runtime.NumCPU() < 2 {
		t.Skip("it takes two cores")
	}
	var one, all unix.CPUSet
	one.Set(core)
	if err := unix.SchedGetaffinity(0, &all); err != nil {
		t.Fatal(err)
	}
	set := func(cores *unix.CPUSet) {
		for range 2 { // a thread that is begun meanwhile has its parent's
			tasks, _ := os.ReadDir("/proc/self/task")
			for _, task := range tasks {
				if tid, err := strconv.Atoi(task.Name()); err == nil {
					_ = unix.SchedSetaffinity(tid, cores)
				}
			}
		}
	}
	set(&one)
	t.Cleanup(func() { set(&all) })
}

// hello is the ClientHello that config would send.
func hello(t *testing.T, config *tls.Config) []byte {
	t.Helper()
	near, far := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = tls.Client(near, config).Handshake() //nolint:noctx // ends with the pipe
	}()
	buf := make([]byte, 16<<10)
	n, err := far.Read(buf)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = far.Close(), near.Close()
	<-done
	return buf[:n]
}

// visits are how long clients waited for a byte, failed ones for ever.
type visits []time.Duration

const never = time.Hour

func (v visits) p99() float64 { return slices.Sorted(slices.Values(v))[len(v)*99/100].Seconds() }

func (v visits) percent() float64 {
	good := 0
	for _, took := range v {
		if took < never {
			good++
		}
	}
	return 100 * float64(good) / float64(len(v))
}

// visit sends goodRate new clients a second for d, whether the last ones have been served
// or not.
func (w *world) visit(p *pair, d time.Duration) visits {
	all := make(visits, int(d.Seconds()*goodRate))
	var wg sync.WaitGroup
	var failed sync.Map // errors, by what they say
	began := time.Now()
	for i := range all {
		due := began.Add(time.Duration(i) * time.Second / goodRate)
		time.Sleep(time.Until(due))
		wg.Go(func() {
			ctx, cancel := context.WithDeadline(context.Background(), due.Add(patience))
			defer cancel()
			err := w.once(ctx, p.address)
			if all[i] = time.Since(due); err != nil {
				all[i] = never
				says := err.Error()
				failed.LoadOrStore(says[strings.LastIndex(says, ": ")+1:], time.Since(began))
			}
		})
	}
	wg.Wait()
	failed.Range(func(says, at any) bool {
		w.t.Logf("%s: after %v for the first time:%v", p.name, at, says)
		return true
	})
	return all
}

// strangers begin handshakes that they will not end: one costs them a recorded
// ClientHello, and the ingress all its public-key work.
type strangers struct {
	address string
	hello   []byte
	rate    float64 // a second
	begun   atomic.Int64
}

func (s *strangers) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	busy := make(chan struct{}, 4000) // bounds descriptors
	began := time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(time.Until(began.Add(time.Duration(float64(i) / s.rate * float64(time.Second)))))
		select {
		case busy <- struct{}{}:
		case <-ctx.Done():
			return
		}
		wg.Go(func() { s.begin(ctx); <-busy })
	}
}

// begin waits for the first byte of the answer, a second at most, and goes.
func (s *strangers) begin(ctx context.Context) {
	from := net.TCPAddr{IP: net.IPv4(127, byte(1+rand.IntN(250)), byte(rand.IntN(250)), byte(1+rand.IntN(250)))} //nolint:gosec // no secret
	d := net.Dialer{LocalAddr: &from, Timeout: time.Second}
	c, err := d.DialContext(ctx, "tcp", s.address)
	if err != nil {
		return
	}
	_ = c.(*net.TCPConn).SetLinger(0)
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(time.Second))
	if _, err := c.Write(s.hello); err == nil {
		s.begun.Add(1)
		_, _ = c.Read(make([]byte, 1))
	}
}
