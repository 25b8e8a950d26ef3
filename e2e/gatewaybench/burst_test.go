//go:build bench

package gatewaybench

import (
	"cmp"
	"flag"
	"slices"
	"strconv"
	"testing"
	"time"
)

var burst = flag.Int("burst", 1000, "connections of one burst")

// TestBenchBurst: 1,000 clients at once on a pair that has just started, and again on the same
// pair once they have gone. Ours meets the first burst as a spare region that has had no traffic: see spare.
func TestBenchBurst(t *testing.T) {
	all := newBursts()
	for round := range *rounds {
		t.Run(strconv.Itoa(round), func(t *testing.T) {
			w := newFarWorld(t)
			w.endpoint = w.answering()
			pairs := []func() *pair{w.direct, w.cleartext, func() *pair { return w.spare(current) }}
			if !*only {
				pairs = append(pairs, w.haproxy, w.nginx)
			}
			for _, start := range pairs {
				p := start()
				all.measure(w, p, func() burstResult {
					took, failed := w.burst(cmp.Or(p.early, p.address), *burst)
					return burstResult{p50: took[len(took)/2], p99: took[len(took)*99/100], failed: failed}
				})
			}
		})
	}
	for _, f := range all {
		name := "burst_" + f.pool
		f.print(name)
		line(name+"_p99_rtts", median(f.p99[string(current)]), "RTT")
	}
}

// burstResult is what the clients of one burst have seen.
type burstResult struct {
	p50, p99 time.Duration
	failed   int
}

// burstFigures are those of all bursts that met a pool in one state.
type burstFigures struct {
	pool                  string
	p50, p99, cpu, failed costs
}

func (f burstFigures) print(name string) {
	f.failed.print(name+"_failed", "connections")
	f.cpu.print(name+"_cpu", "us")
	f.p50.print(name+"_p50", "RTT")
	f.p99.print(name+"_p99", "RTT")
}

// bursts are the figures of the cold burst and of the warm one, in that order.
type bursts [2]burstFigures

func newBursts() (all bursts) {
	for i, pool := range []string{"cold", "warm"} {
		all[i] = burstFigures{pool, costs{}, costs{}, costs{}, costs{}}
	}
	return all
}

// measure records a cold and a warm burst through a pair that has just started.
func (all bursts) measure(w *world, p *pair, run func() burstResult) {
	w.t.Helper()
	for _, f := range all {
		time.Sleep(time.Second) // of rest
		if f.pool == "cold" && p.failOver != nil {
			p.failOver()
		}
		before := p.cpu()
		r := run()
		f.cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(*burst))
		f.p50.add(p, rtts(r.p50))
		f.p99.add(p, rtts(r.p99))
		f.failed.add(p, float64(r.failed))
		if r.failed > 0 && p.name == string(current) {
			w.t.Errorf("%d clients of a %s pool have failed", r.failed, f.pool)
			w.explain(p)
		}
	}
}

// direct is no proxy at all: what clients, link and endpoint take by themselves. It needs two round trips.
func (w *world) direct() *pair { return &pair{name: "direct", address: w.endpoint} }

// burst has n clients connect as fast as one thread can, and returns how long each has waited for
// its answer, from its connect() on. They leave when all have one.
func (w *world) burst(address string, n int) (took []time.Duration, failed int) {
	w.t.Helper()
	c := w.newCrowd(address, n)
	defer c.leave()
	took, err := c.answers()
	if err != nil {
		w.t.Fatal(err)
	}
	failed = n - len(took)
	slices.Sort(took)
	return append(took, slices.Repeat([]time.Duration{burstPatience}, failed)...), failed
}

const burstPatience = 20 * time.Second

// crowd is the clients of a burst, with the moments of their connect().
type crowd struct {
	*sockets
	began map[int]time.Time
}

// newCrowd has n clients connect and say a byte.
func (w *world) newCrowd(address string, n int) crowd {
	w.t.Helper()
	clients, err := newSockets()
	if err != nil {
		w.t.Fatal(err)
	}
	c, to := crowd{clients, make(map[int]time.Time, n)}, sockaddr(address)
	err = w.west.do(func() error {
		for range n {
			began := time.Now()
			fd, err := c.call(to)
			if err != nil {
				return err
			}
			c.began[fd] = began
		}
		return nil
	})
	if err != nil {
		c.leave()
		w.t.Fatal(err)
	}
	return c
}

func (c crowd) answers() (took []time.Duration, err error) {
	for waiting := len(c.began); waiting > 0; {
		ready, err := c.wait(burstPatience)
		if len(ready) == 0 {
			return took, err
		}
		for _, e := range ready {
			over, served := c.outcome(e)
			if served {
				took = append(took, time.Since(c.began[int(e.Fd)]))
			}
			if over {
				waiting--
			}
		}
	}
	return took, nil
}

func (c crowd) leave() {
	for fd := range c.began {
		hangUp(fd)
	}
	c.close()
}
