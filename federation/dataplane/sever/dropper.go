package sever

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// All is the share, in thousandths, of a connection that loses everything.
const All = 1000

// Holder is a connection that can keep what has arrived from its reader, as MeansHeldBytes needs.
type Holder interface{ Hold(held bool) }

// Only a socket filter can judge each segment. The other means lose everything or nothing, so for
// a partial loss they are on during a random share of time slices.
const (
	// minTTLSlice is short beside a retransmission timeout: a segment that is sent again gets a new draw.
	minTTLSlice = 20 * time.Millisecond
	// heldSlice is TCP's shortest retransmission timeout, which is what a lost segment would cost.
	heldSlice = 200 * time.Millisecond
)

// Dropper makes one connection lose a share of its incoming traffic. One goroutine may call it.
type Dropper struct {
	conn  syscall.Conn
	means federation.FaultMeans
	// wanted is the share of the last Set, applied what the connection has; both are -1 at first.
	wanted, applied int
	sliceEnd        time.Duration
}

// NewDropper returns a Dropper that has not touched conn yet.
func NewDropper(conn syscall.Conn, means federation.FaultMeans) *Dropper {
	return &Dropper{conn: conn, means: means, wanted: -1, applied: -1}
}

// Set makes the connection lose so many thousandths; 0 ends that. now is a monotonic clock.
func (d *Dropper) Set(lost uint16, now time.Duration) error {
	if share := int(min(lost, All)); share != d.wanted {
		d.wanted, d.sliceEnd = share, 0
	}
	return d.Tick(now)
}

// Tick keeps a partial loss going. Call it about every 10 ms.
func (d *Dropper) Tick(now time.Duration) error {
	share := max(d.wanted, 0)
	if d.means != federation.MeansSocketFilter && share > 0 && share < All {
		if now < d.sliceEnd {
			return nil
		}
		d.sliceEnd = now + minTTLSlice
		if d.means == federation.MeansHeldBytes {
			d.sliceEnd = now + heldSlice
		}
		if rand.N(All) < share { //nolint:gosec // a share, no secret
			share = All
		} else {
			share = 0
		}
	}
	if share == d.applied {
		return nil
	}
	if err := d.apply(uint16(share)); err != nil { //nolint:gosec // at most All
		return err
	}
	d.applied = share
	return nil
}

func (d *Dropper) apply(lost uint16) error {
	if d.means == federation.MeansHeldBytes {
		holder, ok := d.conn.(Holder)
		if !ok {
			return fmt.Errorf("a %T cannot hold bytes back", d.conn)
		}
		holder.Hold(lost > 0)
		return nil
	}
	raw, err := d.conn.SyscallConn()
	if err != nil {
		return err
	}
	if d.means == federation.MeansMinTTL {
		return setMinTTL(raw, lost > 0)
	}
	return setFilter(raw, lost)
}
