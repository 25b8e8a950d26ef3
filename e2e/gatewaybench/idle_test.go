//go:build bench

package gatewaybench

import (
	"context"
	"flag"
	"net"
	"sync"
	"testing"
	"time"
)

var (
	idleConns = flag.Int("idle-conns", 9000, "connections that are idle at once")
	only      = flag.Bool("only-ours", false, "TestBenchBurst, TestBenchIdle and TestBenchFlood leave the others out")
	idleAfter = flag.Int("idle-after", 1, "how many requests each has made before")
	idleFor   = flag.Duration("idle-for", 30*time.Second, "how long they are idle before memory is read")
)

// TestBenchIdle: thousands of connections that have each got a byte answered, and say
// nothing more.
func TestBenchIdle(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	worst := map[string]float64{}
	for _, start := range []func() *pair{w.causeway, w.haproxy, w.nginx} {
		if *only && len(worst) > 0 {
			return
		}
		p := start()
		out, in := w.idle(p)
		line("idle_conn_egress_"+p.name, out, "KiB")
		line("idle_conn_ingress_"+p.name, in, "KiB")
		worst[p.name] = max(out, in)
	}
	line("idle_conn_kib", worst["causeway"], "KiB")
	line("idle_conn_ratio_haproxy", worst["causeway"]/worst["haproxy"], "ratio")
}

// idle returns the memory for each connection at the egress and at the ingress.
func (w *world) idle(p *pair) (egress, ingress float64) {
	w.t.Helper()
	outBefore, inBefore := p.egress.rss(), p.receive.rss()
	conns := make([]net.Conn, *idleConns)
	next := make(chan int) // from the loop below, which closes it; unbuffered
	var wg sync.WaitGroup
	var failed sync.Once
	for range 32 {
		wg.Go(func() {
			for i := range next {
				c, err := w.west.dial(context.Background(), p.address)
				if err == nil {
					_ = c.SetDeadline(time.Now().Add(30 * time.Second))
				}
				for n := 0; n < *idleAfter && err == nil; n++ {
					err = echoOnce(c, []byte{doEcho})
				}
				if err != nil {
					failed.Do(func() { w.t.Errorf("%s: connection %d and maybe others: %v", p.name, i, err) })
				}
				conns[i] = c
			}
		})
	}
	for i := range conns {
		next <- i
	}
	close(next)
	wg.Wait()
	time.Sleep(*idleFor)
	n := float64(len(conns))
	profile(w.t, p)
	egress, ingress = float64(p.egress.rss()-outBefore)/n, float64(p.receive.rss()-inBefore)/n
	for _, c := range conns {
		if c != nil {
			_ = c.Close()
		}
	}
	return egress, ingress
}
