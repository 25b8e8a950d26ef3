//go:build bench

package gatewaybench

import (
	"encoding/binary"
	"errors"
	"flag"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	udpRate   = 10_000 // datagrams a second
	udpLen    = 512
	udpLinger = time.Second // how long answers are waited for after the last datagram
	udpBuffer = 4 << 20     // of the client's and the endpoint's socket, as far as rmem_max allows
)

var udpFor = flag.Duration("udp-for", 5*time.Second, "how long TestBenchUDP measures each pair")

// TestBenchUDP: one flow of 10,000 datagrams of 512 bytes a second over the clean 66 ms link to an endpoint that
// echoes them, through our gateways and directly. The loop is open, and begins once a single datagram has been answered.
// A datagram is lost unless its echo is back, whole, a second after the last one was sent; so both directions count.
//
// udp_loss_percent, whose goal is at most 0.1, is of the 5 s after the first second. In that second the tunnel's
// windows grow; its loss is udp_ramp_loss. The direct lines are what client, link and endpoint lose by themselves.
func TestBenchUDP(t *testing.T) {
	ramp, loss, p99, cpu := costs{}, costs{}, costs{}, costs{}
	freshTurns(t, []contender{current, noProxy}, func(t *testing.T, c contender) {
		w := newFarWorld(t)
		w.endpoint = w.udpEcho()
		p := w.direct()
		if c != noProxy {
			p = w.gateways(c, eastOnly, w.udpExport())
		}
		client := w.udpClient(p.address)
		planned, before := time.Second+*udpFor, p.cpu()
		all, err := sendDatagrams(client, int(planned.Seconds()*udpRate))
		if err != nil {
			t.Fatal(err)
		}
		if planned.Seconds() < 0.95*all.offered.Seconds() {
			t.Errorf("invalid: the datagrams of %v took %v to send; run it on an idle machine", planned, all.offered)
		}
		first, measured := result{took: all.took[:udpRate]}, result{took: all.took[udpRate:]}
		cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(len(all.took)))
		ramp.add(p, 100*float64(first.failed())/float64(len(first.took)))
		loss.add(p, 100*float64(measured.failed())/float64(len(measured.took)))
		p99.add(p, 1000*min(measured.percentile(99), planned).Seconds())
	})
	cpu.print("udp_cpu", "us")
	p99.print("udp_p99", "ms")
	ramp.print("udp_ramp_loss", "%")
	loss.print("udp_loss", "%")
	if ours := loss[string(current)]; len(ours) > 0 && !t.Failed() {
		line("udp_loss_percent", median(ours), "%")
	}
}

// udpSocket is on a free port of a place, and is closed when the test ends.
func (w *world) udpSocket(at place, open func(local *net.UDPAddr) (*net.UDPConn, error)) (c *net.UDPConn) {
	w.t.Helper()
	if err := at.do(func() (err error) { c, err = open(&net.UDPAddr{IP: net.ParseIP(at.ip)}); return err }); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = c.Close() })
	if err := c.SetReadBuffer(udpBuffer); err != nil {
		w.t.Fatal(err)
	}
	return c
}

func listenUDP(local *net.UDPAddr) (*net.UDPConn, error) { return net.ListenUDP("udp", local) }

// udpEcho gives the address of an endpoint that sends every datagram back.
func (w *world) udpEcho() string {
	w.t.Helper()
	c := w.udpSocket(w.east, listenUDP)
	w.work.Go(func() {
		buf := make([]byte, 2*udpLen)
		for {
			n, from, err := c.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			_, _ = c.WriteToUDPAddrPort(buf[:n], from) // the client counts it as lost
		}
	})
	return c.LocalAddr().String()
}

// udpExport gives the world's endpoint a UDP egress port.
func (w *world) udpExport() export {
	w.t.Helper()
	free := w.udpSocket(w.west, listenUDP)
	defer func() { _ = free.Close() }()
	port := service("datagrams")
	port.Protocol = federation.UDP
	return export{port: port, endpoint: w.endpoint, egress: free.LocalAddr().String()}
}

// udpClient returns once a datagram has been answered. The socket is connected: it takes answers only from
// the address that it asks.
func (w *world) udpClient(address string) *net.UDPConn {
	w.t.Helper()
	to, err := net.ResolveUDPAddr("udp", address)
	if err != nil {
		w.t.Fatal(err)
	}
	c := w.udpSocket(w.west, func(local *net.UDPAddr) (*net.UDPConn, error) { return net.DialUDP("udp", local, to) })
	for range 10 {
		_ = c.SetReadDeadline(time.Now().Add(time.Second))
		if err = echoOnce(c, []byte{doEcho}); !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	if err = errors.Join(err, c.SetReadDeadline(time.Time{})); err != nil {
		w.t.Fatalf("no datagram gets through %s: %v", address, err)
	}
	return c
}

// sendDatagrams sends n numbered datagrams at udpRate, and times each from when it was due to its first echo.
func sendDatagrams(c *net.UDPConn, n int) (result, error) {
	r, began := result{took: slices.Repeat([]time.Duration{never}, n)}, time.Now()
	due := func(i uint64) time.Time { return began.Add(time.Duration(i) * time.Second / udpRate) }
	var reading sync.WaitGroup
	var readErr, writeErr error
	reading.Go(func() {
		buf := make([]byte, 2*udpLen)
		for readErr == nil {
			var size int
			size, readErr = c.Read(buf)
			if i := binary.BigEndian.Uint64(buf); size == udpLen && i < uint64(n) {
				r.took[i] = min(r.took[i], time.Since(due(i)))
			}
		}
	})
	datagram := make([]byte, udpLen)
	for i := uint64(0); i < uint64(n) && writeErr == nil; i++ {
		time.Sleep(time.Until(due(i)))
		binary.BigEndian.PutUint64(datagram, i)
		_, writeErr = c.Write(datagram)
	}
	r.offered = time.Since(began)
	_ = c.SetReadDeadline(time.Now().Add(udpLinger))
	reading.Wait()
	if errors.Is(readErr, os.ErrDeadlineExceeded) {
		readErr = nil
	}
	return r, errors.Join(writeErr, readErr)
}
