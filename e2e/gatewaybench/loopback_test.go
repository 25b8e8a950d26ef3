//go:build bench

package gatewaybench

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"net"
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

// TestBenchNewConnectionsSame is the same with all on one core, where nobody waits while that is idle.
func TestBenchNewConnectionsSame(t *testing.T) {
	stayOn(t, 1)
	newConnections(t, place{ip: loopback.ip, core: "1"}, "new_conn_same")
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
	rate.compare(name+"_rate_ratio", moreIsBetter)
	cpu.compare(name+"_cpu_ratio", lessIsBetter)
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
