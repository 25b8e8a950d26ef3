//go:build bench

package gatewaybench

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

const (
	goodRate = 200             // new clients a second
	patience = 2 * time.Second // of each of them
	overload = 3               // times what the ingress could do
)

var floodFor = flag.Duration("flood", 10*time.Second, "how long TestBenchFlood floods each pair")

// TestBenchFlood: clients go on while strangers, each from an address of its own, begin
// three times as many handshakes as our ingress could answer with a core. The ingress has that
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
	poll, err := newSockets()
	if err != nil {
		t.Fatal(err)
	}
	defer poll.close()
	var rate float64 // by the capacity of ours, for all
	for _, start := range pairs {
		p := start()
		flood := strangers{sockets: poll, to: sockaddr(p.ingress), waiting: map[int]time.Time{}, hello: hello(t, plain)}
		if p.early != "" {
			flood.hello = hello(t, framed)
		}
		before := p.receive.cpu()
		for range handshakes {
			if err := errors.Join(flood.begin(), flood.answered(time.Second)); err != nil {
				t.Fatal(err)
			}
		}
		capacity := handshakes / (p.receive.cpu() - before).Seconds()
		rate = cmp.Or(rate, overload*capacity)
		calm := w.visit(p, *floodFor/2)
		ctx, end := context.WithCancel(t.Context())
		var work sync.WaitGroup
		begun := 0
		work.Go(func() { begun, err = flood.run(ctx, rate) })
		began := time.Now()
		under := w.visit(p, *floodFor)
		took := time.Since(began)
		end()
		work.Wait()
		if err != nil {
			t.Fatal(err)
		}
		offered := float64(begun) / took.Seconds()
		line("flood_offered_"+p.name, offered/capacity, "capacities")
		if offered < 0.9*rate {
			t.Errorf("%s: invalid: %.0f handshakes/s were begun, %.0f are needed", p.name, offered, rate)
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
// ClientHello, and the ingress all its public-key work. Each goes with the first byte of the answer,
// or after a second. They are one loop of system calls, or a core could not bring enough of them.
type strangers struct {
	*sockets
	to      unix.Sockaddr
	hello   []byte
	waiting map[int]time.Time // since when
}

// run brings so many a second until ctx ends, and returns how many those were.
func (s *strangers) run(ctx context.Context, rate float64) (begun int, err error) {
	defer s.giveUp(0)
	const step, batch = 2 * time.Millisecond, 32
	began, sweep := time.Now(), time.Tick(100*time.Millisecond)
	for ctx.Err() == nil && err == nil {
		due := int(rate*time.Since(began).Seconds()) - begun
		for range min(due, batch) {
			begun, err = begun+1, errors.Join(err, s.begin())
		}
		err = errors.Join(err, s.answered(0))
		select {
		case <-sweep:
			s.giveUp(time.Second)
		default:
		}
		if due < batch {
			time.Sleep(step)
		}
	}
	return begun, err
}

// begin connects from an address of its own. On loopback that is done when the call returns, unless the
// ingress's queue is full.
func (s *strangers) begin() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	s.waiting[fd] = time.Now()
	from := unix.SockaddrInet4{Addr: [4]byte{127, byte(1 + rand.IntN(250)), byte(rand.IntN(250)), byte(1 + rand.IntN(250))}} //nolint:gosec // no secret
	if err := errors.Join(unix.Bind(fd, &from), unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})); err != nil {
		return err
	}
	_ = unix.Connect(fd, s.to) // a refusal is an answer, too
	_, _ = unix.Write(fd, s.hello)
	return s.add(fd)
}

// answered lets those go who have an answer, and waits so long for the first.
func (s *strangers) answered(patience time.Duration) error {
	ready, err := s.wait(patience)
	for _, e := range ready {
		s.leave(int(e.Fd))
	}
	return err
}

// giveUp lets those go who have waited so long.
func (s *strangers) giveUp(after time.Duration) {
	now := time.Now()
	for fd, since := range s.waiting {
		if now.Sub(since) >= after {
			s.leave(fd)
		}
	}
}

func (s *strangers) leave(fd int) {
	_ = unix.Close(fd)
	delete(s.waiting, fd)
}
