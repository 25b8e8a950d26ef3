package socket

import (
	"time"

	"golang.org/x/sys/unix"
)

// CheckDelivery polls, because the kernel does not signal TCP ACKs. The polling intervals double, and add up to about a second.
const firstDeliveryPause, lastDeliveryPause = 250 * time.Microsecond, 512 * time.Millisecond

// CheckDelivery finds out whether a peer that has ended its output still reads. Call it just before a write: a peer that
// has half-closed acknowledges those bytes, and one that has closed resets the connection instead.
//
// done is called once, on another goroutine. If the peer does neither within a second, reset is false. The descriptor
// stays open until then, so the peer learns of a Close only afterwards. CloseWrite takes effect at once.
func (c *Conn) CheckDelivery(done func(reset bool)) {
	if c.hold() != nil {
		go done(false)
		return
	}
	before, err := unix.GetsockoptTCPInfo(c.fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		c.release()
		go done(false)
		return
	}
	c.pollDelivery(before.Bytes_acked, firstDeliveryPause, done)
}

func (c *Conn) pollDelivery(acked uint64, pause time.Duration, done func(reset bool)) {
	time.AfterFunc(pause, func() {
		info, err := unix.GetsockoptTCPInfo(c.fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		unacked := err == nil && info.Bytes_acked == acked
		reset := unacked && info.State == unix.BPF_TCP_CLOSE
		if unacked && !reset && pause < lastDeliveryPause {
			c.pollDelivery(acked, 2*pause, done)
			return
		}
		c.release()
		done(reset)
	})
}

// ReportUndelivered tells c's watcher that the client had already disconnected when the first bytes read from c were
// forwarded to it. It may be called after Close.
func (c *Conn) ReportUndelivered() { c.tell(Undelivered) }
