//go:build bench

package gatewaybench

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"net"
	"slices"
	"sync"
	"testing"
	"time"
)

var loopback = place{ip: "127.0.0.1"}

// TestBenchNewConnections: 16 clients, each of which connects, gets one byte answered and
// closes, again and again.
func TestBenchNewConnections(t *testing.T) { newConnections(t, loopback, "new_conn") }

// TestBenchNewConnectionsSplit is the same with both proxies of a pair on one core, and clients and
// endpoint on the other one: what these need for each connection is not taken from the faster pair.
func TestBenchNewConnectionsSplit(t *testing.T) {
	stayOn(t, 0)
	newConnections(t, place{ip: loopback.ip, core: "1"}, "new_conn_split")
}

func newConnections(t *testing.T, proxies place, name string) {
	w := newWorld(t, proxies, proxies)
	w.endpoint = w.answering()
	pairs := []*pair{w.causeway(), w.haproxy(), w.nginx()}
	cpu, rate := costs{}, costs{}
	for _, p := range pairs {
		w.churn(p, 200*time.Millisecond)
	}
	turns(t, pairs, func(p *pair) {
		before, began := p.cpu(), time.Now()
		n := w.churn(p, 2*time.Second)
		rate.add(p, float64(n)/time.Since(began).Seconds())
		cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(n))
	})
	rate.print(name+"_rate", "connections/s")
	cpu.print(name+"_cpu", "us")
	line(name+"_rate_ratio", min(rate.ratio("haproxy"), rate.ratio("nginx")), "ratio")
	line(name+"_cpu_ratio", max(cpu.ratio("haproxy"), cpu.ratio("nginx")), "ratio")
}

var bulkMiB = flag.Int("bulk-mib", 1024, "how much TestBenchBulk carries each way")

// TestBenchBulk: one connection that carries 1 GiB towards the endpoint, and one back.
func TestBenchBulk(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	pairs := []*pair{w.causeway(), w.haproxy(), w.nginx()}
	cpu, rate := costs{}, costs{}
	size := int64(*bulkMiB) << 20
	turns(t, pairs, func(p *pair) {
		before, began := p.cpu(), time.Now()
		if err := errors.Join(w.upload(p.address, size), w.download(p.address, size)); err != nil {
			t.Fatalf("%s: %v", p.name, err)
		}
		cpu.add(p, (p.cpu()-before).Seconds()/float64(2*size)*(1<<30))
		rate.add(p, float64(2*8*size)/1e9/time.Since(began).Seconds())
	})
	rate.print("bulk_rate", "Gbit/s")
	cpu.print("bulk_cpu", "s/GiB")
	line("bulk_cpu_ratio_haproxy", cpu.ratio("haproxy"), "ratio")
}

func (w *world) upload(address string, size int64) error {
	return w.transfer(address, doDiscard, size, func(c net.Conn) error {
		send(c, size)
		return take(c, 1)
	})
}

func (w *world) download(address string, size int64) error {
	return w.transfer(address, doSend, size, func(c net.Conn) error { return take(c, size) })
}

func (w *world) transfer(address string, what byte, size int64, rest func(net.Conn) error) error {
	c, err := w.west.dial(context.Background(), address)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Write(binary.BigEndian.AppendUint64([]byte{what}, uint64(size))); err != nil { //nolint:gosec // positive
		return err
	}
	return rest(c)
}

// TestBenchKeepalive: 64 connections that stay, 1 KiB there and back at 2,000 a second in
// all, whether the last answer has come or not.
func TestBenchKeepalive(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	pairs := []*pair{w.causeway(), w.haproxy(), w.nginx()}
	p999, p50, cpu := costs{}, costs{}, costs{}
	turns(t, pairs, func(p *pair) {
		before := p.cpu()
		took := w.talk(p, 64, 2000, 3*time.Second)
		cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(len(took)))
		p50.add(p, float64(took[len(took)/2].Microseconds())/1000)
		p999.add(p, float64(took[len(took)*999/1000].Microseconds())/1000)
	})
	cpu.print("keepalive_cpu", "us")
	p50.print("keepalive_p50", "ms")
	p999.print("keepalive_p999", "ms")
	line("keepalive_p999_ratio", max(p999.ratio("haproxy"), p999.ratio("nginx")), "ratio")
}

// talk returns how long each request took, from the moment when it was due.
func (w *world) talk(p *pair, conns, rate int, d time.Duration) []time.Duration {
	w.t.Helper()
	every := time.Duration(conns) * time.Second / time.Duration(rate)
	took := make([][]time.Duration, conns)
	var wg sync.WaitGroup
	start := time.Now().Add(200 * time.Millisecond)
	for i := range conns {
		wg.Go(func() {
			c, err := w.west.dial(context.Background(), p.address)
			if err != nil {
				w.t.Error(err)
				return
			}
			defer func() { _ = c.Close() }()
			buf := make([]byte, 1<<10)
			buf[0] = doEcho
			first := start.Add(every * time.Duration(i) / time.Duration(conns))
			for due := first; due.Sub(start) < d; due = due.Add(every) {
				time.Sleep(time.Until(due))
				if err := echoOnce(c, buf); err != nil {
					w.t.Errorf("%s: %v", p.name, err)
					return
				}
				took[i] = append(took[i], time.Since(due))
			}
		})
	}
	wg.Wait()
	all := slices.Sorted(slices.Values(slices.Concat(took...)))
	if len(all) == 0 {
		w.t.Fatalf("%s: no answer at all", p.name)
	}
	return all
}
