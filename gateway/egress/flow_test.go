package egress

import (
	"io"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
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
	// What lay in the sockets' buffers before the pacing began comes at once: megabytes, if the reader was slow.
	const buffered = 32 << 20
	for began, from := until(1<<20), got.Load(); ; {
		now := until(2 << 20)
		took := now.Sub(began)
		if took >= 1500*time.Millisecond {
			return
		}
		if began = now; got.Load()-from > buffered {
			t.Fatalf("2 MiB took the copies %s, on a way of 1 MiB a second", took)
		}
	}
}
