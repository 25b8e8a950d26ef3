//go:build bench

package failoverbench

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/e2e/wan/link"
	"github.com/causeway-mesh/causeway/federation"
)

var watched = flag.Duration("watched", 30*time.Second, "how long false moves are counted under each condition")

// sessions opens ten idle and ten busy TCP connections to the first region. The function that it returns
// ends them, and fails the test unless each has got every answer whole, and from the same pod.
func (b *bench) sessions(t *testing.T) (end func()) {
	t.Helper()
	c := &client{site: b.site(consumer), port: egressPort, count: replicas}
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for n := range 20 {
		conn, err := c.dial(ctx)
		must(t, err)
		reader := bufio.NewReader(conn)
		ask := func() (string, error) {
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: checkout.shop.svc\r\n\r\n"); err != nil {
				return "", err
			}
			return load.ReadAnswer(reader)
		}
		pod, err := ask()
		if err != nil || !b.servedIn(first, pod) {
			t.Fatalf("session %d began with %q, %v", n, pod, err)
		}
		wg.Go(func() {
			defer conn.Close()
			if n%2 == 0 {
				<-ctx.Done()
			}
			for last := false; !last; {
				last = ctx.Err() != nil
				if got, err := ask(); err != nil || got != pod {
					t.Errorf("session %d with %s got %q, %v", n, pod, got, err)
					return
				}
			}
		})
	}
	return func() { stop(); wg.Wait() }
}

// elsewhere counts the requests that the second region has served.
func (b *bench) elsewhere(results []load.Result) (n int) {
	for _, r := range results {
		if b.servedIn(second, r.Served) {
			n++
		}
	}
	return n
}

func TestHiccupsEndNoSession(t *testing.T) {
	for name, outbound := range map[string]bool{"dialled": false, "outbound": true} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, outbound)
			b := newBench(t, r, r.ours(Ours))
			for _, pause := range []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond, 5 * time.Second} {
				end := b.sessions(t)
				b.cut(t, true, there, back)
				began := time.Now()
				<-time.After(pause)
				b.cut(t, false, there, back)
				end()
				during := b.systems[0].between(t, began, began.Add(pause))
				if failed, moved := load.Failed(during), b.elsewhere(during); failed > 0 || moved < len(during)/2 {
					t.Errorf("of %d new connections in a pause of %s, %d failed and %d were served elsewhere", len(during), pause, failed, moved)
				}
				b.awaitSettled(t)
			}
		})
	}
}

// awaitSettled waits until the first region has served everybody for a second.
func (b *bench) awaitSettled(t *testing.T) {
	t.Helper()
	for deadline := time.Now().Add(homeWithin); time.Now().Before(deadline); {
		if now := time.Now(); b.elsewhere(b.systems[0].between(t, now, now.Add(time.Second))) == 0 {
			return
		}
	}
	t.Fatalf("%s still serves after %s", second, homeWithin)
}

// Each pause has to meet calls. By default a region that stalls this often is left for minutes.
func TestHiccupsRepeatNoPOST(t *testing.T) {
	r := newRigWith(t, false, federation.DegradedPolicy{Off: true})
	b := newBench(t, r, r.newSystem(KeptPOST, *every, r.keptClient(http.MethodPost)), r.kept(KeptGET, http.MethodGet))
	for n := range 24 {
		cut := [][]wan.Direction{{there, back}, {back}, {there}}[n%3]
		b.cut(t, true, cut...)
		<-time.After(time.Duration(100+50*n) * time.Millisecond)
		b.cut(t, false, cut...)
		b.awaitHome(t)
	}
	b.awaitSettled(t)
	all := b.systems[0].load.Results()
	if moved, repeated := b.elsewhere(all), r.posts.repeated.Load(); moved == 0 || repeated > 0 {
		t.Errorf("of %d POSTs, %d were served elsewhere and %d were seen twice", len(all), moved, repeated)
	}
	t.Logf("%d POSTs, of which %d failed", len(all), load.Failed(all))
}

// TestBenchFalseMoves counts the new connections that leave a region that is well.
func TestBenchFalseMoves(t *testing.T) {
	r := newRig(t, false)
	b := newBench(t, r, r.ours(Ours))
	b.awaitSettled(t)
	var worst float64
	for name, impair := range map[string]func(*testing.T){"lossy": b.lossy, "starved": b.starved} {
		t.Run(name, func(t *testing.T) {
			end := b.sessions(t)
			impair(t)
			began := time.Now()
			<-time.After(*watched)
			end()
			all := b.systems[0].between(t, began, began.Add(*watched))
			percent := 100 * float64(b.elsewhere(all)+load.Failed(all)) / float64(len(all))
			fmt.Println(Figure{name + "_false_moves_percent", percent, "percent"})
			worst = max(worst, percent)
		})
	}
	figure := Figure{"false_moves_percent", worst, "percent"}
	fmt.Println(figure)
	for _, text := range Missed([]Figure{figure}) {
		t.Error(text)
	}
}

// lossy gives the links to and from the first region 1 % loss and 10 ms of jitter.
func (b *bench) lossy(t *testing.T) {
	b.impair(t, func(s *link.Settings) { s.Loss, s.Jitter = 0.01, 10*time.Millisecond }, first)
}

// starved runs two busy loops for each core.
func (b *bench) starved(t *testing.T) { b.busyLoops(t, 2*runtime.NumCPU()) }

// busyLoops run until the test ends.
func (b *bench) busyLoops(t *testing.T, loops int) {
	for n := range loops {
		p, err := b.world.StartProcess(b.site(consumer), testbed.Command{Name: fmt.Sprint("busy-", n), Path: "/bin/sh", Args: []string{"-c", "while :; do :; done"}})
		must(t, err)
		t.Cleanup(p.Kill)
	}
}
