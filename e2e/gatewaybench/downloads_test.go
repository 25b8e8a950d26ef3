//go:build bench

package gatewaybench

import (
	"encoding/binary"
	"math"
	"net"
	"sync/atomic"
	"time"
)

// downloads are bulk flows from the east to the west that go on until the test ends.
type downloads struct {
	bytes  atomic.Int64 // received by all
	broken atomic.Int64 // flows that have ended
	conns  []net.Conn
}

func (w *world) newDownloads(address string, flows int) *downloads {
	w.t.Helper()
	d := &downloads{}
	w.t.Cleanup(d.stop)
	for range flows {
		c, err := w.west.dial(w.t.Context(), address)
		if err != nil {
			w.t.Fatal(err)
		}
		d.conns = append(d.conns, c)
		if _, err := c.Write(binary.BigEndian.AppendUint64([]byte{doSend}, math.MaxInt64)); err != nil {
			w.t.Fatal(err)
		}
		w.work.Go(func() { d.read(c) })
	}
	return d
}

func (d *downloads) stop() {
	for _, c := range d.conns {
		_ = c.Close()
	}
}

func (d *downloads) read(c net.Conn) {
	buf := make([]byte, chunk)
	for {
		n, err := c.Read(buf)
		if d.bytes.Add(int64(n)); err != nil {
			d.broken.Add(1)
			return
		}
	}
}

// rate is what all flows receive while during runs, in Mbit/s.
func (d *downloads) rate(during func()) float64 {
	before, began := d.bytes.Load(), time.Now()
	during()
	return float64(d.bytes.Load()-before) * 8 / 1e6 / time.Since(began).Seconds()
}
