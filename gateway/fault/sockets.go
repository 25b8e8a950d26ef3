package fault

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

var (
	// errBroken ends a connection on a link that a drill has broken.
	errBroken = &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	// errExpired ends a connection to a peer whose certificate has expired in a drill.
	errExpired = fmt.Errorf("%w: a drill simulates an expired certificate", identity.ErrUntrusted)
)

// sockets makes every connection lose what it should, or closes it.
func (i *Injector) sockets() {
	now, seen := i.deps.Now(), map[syscall.Conn]*sever.Dropper{}
	i.deps.Connections(func(c federation.ClusterName, gateway string, conn net.Conn) error {
		lost, err := i.fate(way{c, gateway})
		tcp := bare(conn)
		if ours, ok := tcp.(*socket.Conn); ok {
			i.delay(ours, way{c, gateway})
		}
		if err != nil || tcp == nil || i.noMeans != nil {
			return err
		}
		// A new dropper also takes off the filter that a connection may have been dialled with.
		dropper := i.droppers[tcp]
		if dropper == nil {
			dropper = sever.NewDropper(tcp, i.means)
		}
		seen[tcp] = dropper
		if err := dropper.Set(lost, now); lost > 0 {
			i.dropFailed(err)
		}
		return nil
	})
	for tcp, dropper := range i.droppers {
		if seen[tcp] == nil {
			_ = dropper.Set(0, now) // as a rule it has been closed
		}
	}
	i.droppers = seen
}

// fate is how many thousandths a connection to a peer loses now, or the error that it is closed with.
func (i *Injector) fate(peer way) (lost uint16, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, h := range i.book.cuts(i.deps.Instance, peer, federation.ServiceName{}) {
		switch {
		case h.Kind == federation.FaultRefuse:
			return 0, errBroken
		case h.Kind == federation.FaultExpired:
			return 0, errExpired
		case h.deaf:
			lost = max(lost, loses(h.Fault))
		}
	}
	return lost, nil
}

// tickDroppers keeps partial losses going.
func (i *Injector) tickDroppers(now time.Duration) {
	for tcp, dropper := range i.droppers {
		if err := dropper.Tick(now); err != nil {
			i.dropFailed(err)
			delete(i.droppers, tcp)
		}
	}
}

// dropFailed ends the faults that lose traffic, unless err is nil or its connection is gone anyway.
func (i *Injector) dropFailed(err error) {
	if err != nil && !errors.Is(err, net.ErrClosed) {
		i.failDrops(fmt.Errorf("%s: %w", i.means, err))
	}
}

// loses is the part of the segments, in thousandths, that a fault lets vanish.
func loses(f federation.Fault) uint16 {
	if f.Kind == federation.FaultBlackHole {
		return sever.All
	}
	if f.Kind == federation.FaultLoss {
		return min(f.Part, sever.All)
	}
	return 0
}

// bare finds the socket under a connection; nil if there is none.
func bare(c net.Conn) syscall.Conn {
	for {
		switch u := c.(type) {
		case interface{ NetConn() net.Conn }:
			c = u.NetConn()
		case syscall.Conn:
			return u
		default:
			return nil
		}
	}
}

// delayedBytes bounds what is held back of one connection to a peer. It is about Linux's largest TCP window.
const delayedBytes = 4 << 20

func drawDelay(f federation.Fault) time.Duration {
	if f.Jitter <= 0 {
		return f.Delay
	}
	return f.Delay + rand.N(f.Jitter)
}

// linkDelay draws the time by which what a peer sends now arrives later; 0 is no delay.
func (i *Injector) linkDelay(peer way) (sum time.Duration) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, h := range i.book.cuts(i.deps.Instance, peer, federation.ServiceName{}) {
		// In a drill of a cluster both ends are deaf. Only the end outside delays, so that a round trip grows once.
		if h.Kind == federation.FaultDelay && h.deaf && h.outside {
			sum += drawDelay(h.Fault)
		}
	}
	return sum
}

// delay slows what arrives on a connection to a peer down, for as long as a drill says so.
func (i *Injector) delay(c *socket.Conn, peer way) {
	if i.linkDelay(peer) > 0 {
		c.Delay(func() time.Duration { return i.linkDelay(peer) }, delayedBytes)
	}
}
