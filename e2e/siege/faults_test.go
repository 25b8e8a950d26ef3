package siege_test

import (
	"context"
	"flag"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/e2e/attack"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// every is 200 requests a second; a machine that others use bears less.
var every = flag.Duration("every", 5*time.Millisecond, "pause between requests during an upgrade")

// under makes requests while f acts, and for settle longer.
func (s *siege) under(every, settle time.Duration, f func()) []load.Result {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	r := &load.Recorder{Every: every, Timeout: time.Minute, Do: s.request}
	var wg sync.WaitGroup
	wg.Go(func() { r.Run(ctx) })
	<-time.After(time.Second) // steady traffic first
	f()
	<-time.After(settle) // the load is the measurement
	cancel()
	wg.Wait()
	if len(r.Results()) < 100 {
		s.t.Fatal(errShort)
	}
	return r.Results()
}

func failures(results []load.Result) (n int, first error) {
	for _, r := range results {
		if r.Err != nil {
			if n++; first == nil {
				first = r.Err
			}
		}
	}
	return n, first
}

// docs/design/guarantees.md, row 3, on one host: a new process takes the ports over while clients come.
func TestUpgradeOnOneHostFailsNoRequest(t *testing.T) {
	s := newSiege(t)
	handover := func() string { return filepath.Join(t.TempDir(), "s") }
	west := s.start("eu-west", "gw-1", nil, "--handover", handover())
	east := s.start("us-east", "gw-1", nil, "--handover", handover())
	s.join(west, east)
	west.awaitReady()
	east.awaitReady()
	s.awaitTraffic()
	held, err := s.connect()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = held.Close() }()
	defer s.browse()()
	results := s.under(*every, time.Second, func() {
		for _, r := range []*replica{west, east} {
			old := r.done
			r.run() // the same flags: another version would have another binary
			if r == west {
				// Who is connected stays so while the old process drains.
				if err := held.say("still here"); err != nil {
					t.Errorf("an established connection: %v", err)
				}
				_ = held.Close()
			}
			select {
			case <-old:
			case <-time.After(time.Minute):
				t.Fatal("the old process does not end")
			}
		}
	})
	if n, first := failures(results); n > 0 {
		t.Errorf("%d of %d requests failed, first: %v", n, len(results), first)
	}
	t.Logf("%d requests", len(results))
	for _, r := range []*replica{west, east} {
		if code, body := r.get("/readyz"); code != 200 {
			t.Errorf("%s says %s", r.cluster, body)
		}
		if _, body := r.get("/tunnels"); strings.Contains(body, `"Draining": true`) {
			t.Errorf("%s takes its peer for one that is going: %s", r.cluster, body)
		}
	}
}

// docs/design/guarantees.md, row 2 at the receiving end: who was in flight is lost, and nobody else.
func TestKilledGatewayCostsOnlyWhatWasInFlight(t *testing.T) {
	s := newSiege(t)
	west := s.start("eu-west", "gw-1", nil)
	east := []*replica{s.start("us-east", "gw-1", nil), s.start("us-east", "gw-2", nil)}
	s.join(west, east[0], east[1])
	west.awaitReady()
	east[0].awaitReady()
	east[1].awaitReady()
	s.awaitTraffic()
	for i, r := range east {
		survivor := east[1-i]
		before := survivor.metric("process_resident_memory_bytes")
		var fault, struck time.Time // until the kernel has ended it, its sockets take connections
		results := s.under(10*time.Millisecond, 2*time.Second, func() { fault = time.Now(); r.kill(); struck = time.Now() })
		for _, one := range results {
			if open := one.Scheduled.Before(struck) && one.Scheduled.Add(one.Latency).After(fault); one.Err != nil && !open {
				t.Errorf("a request that began %s after kill -9 of %s failed: %v", one.Scheduled.Sub(fault), r.name, one.Err)
			}
		}
		if now := survivor.metric("process_resident_memory_bytes"); now > 2*before {
			t.Errorf("%s has grown from %.0f to %.0f MiB", survivor.name, before/(1<<20), now/(1<<20))
		}
		r.run()
		r.awaitReady()
		await(t, time.Minute, "its peer to see it again", func() bool {
			_, body := west.get("/tunnels")
			return strings.Count(body, `"State": "Up"`) == 2
		})
	}
}

// docs/design/guarantees.md, row 24: no descriptors are left but 50.
func TestDescriptorsRunOutAndNobodyConnectedNotices(t *testing.T) {
	s := newSiege(t)
	west, east := s.start("eu-west", "gw-1", nil), s.start("us-east", "gw-1", nil)
	s.join(west, east)
	west.awaitReady()
	s.awaitTraffic()
	var held []client
	defer func() {
		for _, c := range held {
			_ = c.Close()
		}
	}()
	for range 10 {
		c, err := s.connect()
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, c)
	}
	limit := uint64(west.metric("process_open_fds")) + 50
	if err := unix.Prlimit(west.cmd.Process.Pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: limit, Max: limit}, nil); err != nil {
		t.Skip("this system lets nobody lower another process's limit: ", err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var flood sync.WaitGroup
	flood.Go(func() { attack.Crowd(ctx, 100, s.connect) })
	await(t, time.Minute, "clients to be refused", func() bool { return west.metric("causeway_egress_shed_total") > 0 })
	began, spent := time.Now(), west.cpu()
	for time.Since(began) < 3*time.Second {
		for i, c := range held {
			if err := c.say(fmt.Sprint("still here ", i)); err != nil {
				t.Fatalf("an established connection: %v", err)
			}
		}
		if code, body := west.get("/healthz"); code != 200 {
			t.Fatalf("/healthz says %d %s", code, body)
		}
		<-time.After(100 * time.Millisecond)
	}
	if share := (west.cpu() - spent).Seconds() / time.Since(began).Seconds(); share > 0.3 { // the row's 10 % are for accepting alone
		t.Errorf("it spins: %.0f %% of a processor", 100*share)
	}
	stop()
	flood.Wait()
	free := time.Now()
	s.awaitTraffic()
	t.Logf("served again %s after there was room", time.Since(free))
}

// cpu is the processor time of the process.
func (r *replica) cpu() time.Duration {
	r.t.Helper()
	return time.Duration(r.metric("process_cpu_seconds_total") * float64(time.Second))
}

// docs/design/guarantees.md, row 23: three times as many connections as there is memory for.
func TestMemoryRunsOutAndOnlyNewConnectionsAreRefused(t *testing.T) {
	const limit = 48 << 20
	s := newSiege(t)
	west, east := s.start("eu-west", "gw-1", []string{fmt.Sprint("GOMEMLIMIT=", limit)}), s.start("us-east", "gw-1", nil)
	s.join(west, east)
	west.awaitReady()
	s.awaitTraffic()
	held, refused := attack.Fill(8000, s.connect)
	closeAll := func() {
		for _, c := range held {
			_ = c.Close()
		}
		held = nil
	}
	defer closeAll()
	if west.metric("causeway_egress_shed_total") == 0 {
		t.Fatalf("%d connections stand, %d were refused, none of them for want of memory", len(held), refused)
	}
	for i, c := range held {
		if err := c.say("still here"); err != nil {
			t.Fatalf("connection %d of %d: %v", i, len(held), err)
		}
	}
	if rss := west.metric("process_resident_memory_bytes"); rss > 1.5*limit { // the binary's own pages count too
		t.Errorf("%.0f MiB are resident, GOMEMLIMIT is %d MiB", rss/(1<<20), limit>>20)
	}
	t.Logf("%d connections stand, %d were refused", len(held), refused)
	closeAll()
	free := time.Now()
	s.awaitTraffic()
	t.Logf("served again %s after there was room", time.Since(free))
}

// docs/design/guarantees.md, row 4, the second half: a gateway that hung and goes on serves nothing that was
// asked of it meanwhile, and is used again. The clients' first bytes lie in its sockets, with early data.
func TestGatewayThatHungServesNothingStale(t *testing.T) {
	s := newSiege(t)
	route := s.feeds["eu-west"].table.Routes[checkout]
	route.EarlyData = true
	s.feeds["eu-west"].table.Routes[checkout] = route
	west, east := s.start("eu-west", "gw-1", nil), s.start("us-east", "gw-1", nil)
	s.join(west, east)
	west.awaitReady()
	s.awaitTraffic()
	if err := east.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	// On a busy machine its threads run on for a moment, and would rightly serve the first client.
	await(t, time.Minute, "all its threads to stop", func() bool {
		var info unix.Siginfo
		return unix.Waitid(unix.P_PID, east.cmd.Process.Pid, &info, unix.WSTOPPED|unix.WNOWAIT|unix.WNOHANG, nil) == nil && info.Signo != 0
	})
	began := time.Now()
	for range 5 {
		c, err := net.Dial("tcp", s.egress)
		if err != nil {
			t.Fatal(err)
		}
		err = client{c}.say(tooLate)
		if _ = c.Close(); err == nil {
			t.Fatal("a stopped process answered")
		}
	}
	if took := time.Since(began); took > time.Minute {
		t.Errorf("five clients learnt of it only after %s", took)
	}
	time.Sleep(5 * time.Second) // longer than any of them had left it for an answer
	if err := east.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	s.awaitTraffic()
	if n := s.late.Load(); n > 0 {
		t.Errorf("the endpoint has heard %d clients that had gone", n)
	}
}
