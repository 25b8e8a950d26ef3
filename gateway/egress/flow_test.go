package egress

import (
	"io"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Two copies fill a narrow way; who talks beside them is not slowed down, and the copies are
// held to what is left.
func TestBulkIsPacedAndTheInteractiveIsNot(t *testing.T) { paced(t, table.Route{Rule: narrow}) }

func TestBulkIsHeldToTheLimitOfItsClass(t *testing.T) {
	paced(t, table.Route{Priority: federation.PriorityLow})
}

func paced(t *testing.T, route table.Route) {
	if runtime.GOOS != "linux" {
		t.Skip("the system does not pace")
	}
	r := newRig(t, route, nil, &far{name: "a", endpoint: mirror(t, "")})
	var got atomic.Int64
	for range 2 {
		c := dial(t, r.address)
		// What has reached this socket before the pacing begins is read at once. Left to itself, the buffer grows to megabytes.
		if err := c.(*net.TCPConn).SetReadBuffer(128 << 10); err != nil {
			t.Fatal(err)
		}
		go func() {
			for chunk := make([]byte, 64<<10); ; {
				if _, err := c.Write(chunk); err != nil {
					return
				}
			}
		}()
		go func() {
			for buf := make([]byte, 64<<10); ; {
				n, err := c.Read(buf)
				got.Add(int64(n))
				if err != nil {
					return
				}
			}
		}()
	}
	talk := dial(t, r.address)
	for r.count(t, "causeway_gateway_paced_connections", "in") < 2 || r.count(t, "causeway_gateway_paced_connections", "out") < 2 {
		if _, err := io.WriteString(talk, "hello"); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(talk, make([]byte, 5)); err != nil {
			t.Fatal(err)
		}
	}
	if n := r.count(t, "causeway_gateway_paced_connections"); n != 4 {
		t.Errorf("%g connections are paced, want the two copies, both ways", n)
	}
	until := func(n int64) time.Time {
		from := got.Load()
		eventually(t, "progress of the copies", func() bool { return got.Load() >= from+n })
		return time.Now()
	}
	began := until(1 << 20) // what was under way before has come
	if took := until(2 << 20).Sub(began); took < 1500*time.Millisecond {
		t.Errorf("2 MiB took the copies %s, on a way of 1 MiB a second", took)
	}
}
