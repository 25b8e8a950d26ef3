package socket

import (
	"time"

	"golang.org/x/sys/unix"
)

// Unanswered is for how long nothing has been sent on the connection. For one that has just been accepted, that is its
// time in the listener's queue.
func (c *Conn) Unanswered() time.Duration {
	return time.Duration(c.info().Last_data_sent) * time.Millisecond
}

// SinceData is for how long no data has arrived.
func (c *Conn) SinceData() time.Duration {
	return time.Duration(c.info().Last_data_recv) * time.Millisecond
}

// HalfClosed says whether the peer has closed its sending side or reset the connection, even if unread bytes come before that.
func (c *Conn) HalfClosed() bool { return c.info().State != unix.BPF_TCP_ESTABLISHED }

// GaveUp says whether the peer has reset the connection, or closed its side after a silence of at least wait. One that
// only marks the end of its request closes at once. It is for a connection on which nothing has been sent.
func (c *Conn) GaveUp(wait time.Duration) bool {
	info := c.info()
	if info.State != unix.BPF_TCP_CLOSE_WAIT {
		return info.State != unix.BPF_TCP_ESTABLISHED
	}
	return int64(info.Last_data_recv)-int64(info.Last_ack_recv) >= wait.Milliseconds()
}

// info is zero for a connection that has been closed.
func (c *Conn) info() (info unix.TCPInfo) {
	_ = c.do(func(fd int) error {
		got, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			info = *got
		}
		return err
	})
	return info
}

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

// Watch tells w of what happens from now on. A connection has one watcher.
func (c *Conn) Watch(w Watcher) { c.watcher.Store(&w) }

// Watched says whether the connection has a watcher that wants further events.
func (c *Conn) Watched() bool { return c.watcher.Load() != nil }

// PeerSpokeLast says whether bytes have been read since the last write. The kernel's timestamps are too coarse to tell.
func (c *Conn) PeerSpokeLast() bool { return c.peerSpokeLast.Load() }

func (c *Conn) tell(e Event) {
	if e == GotData || e == SentData {
		c.spoke(e == GotData)
	} else if l := c.pauses.Load(); l != nil && (e == GotEnd || e == GotError) {
		l.peerEnded()
	}
	if w := c.watcher.Load(); w != nil && !(*w).Happened(e) {
		c.watcher.CompareAndSwap(w, nil)
	}
}

// Event is something that happens on a connection.
type Event uint8

// The events. Move tells of none.
const (
	GotData     Event = iota // a read has brought bytes
	GotEnd                   // a read has found the peer's end
	GotError                 // a read has failed, as after a reset
	SentData                 // a write begins
	SentEnd                  // CloseWrite is called
	Closed                   // Close is called
	Undelivered              // ReportUndelivered is called
)

// Watcher learns how a connection begins, such as who answers and who ends it first.
type Watcher interface {
	// Happened is called by whichever goroutine uses the connection, and must not block. It returns false once it has
	// seen enough.
	Happened(Event) (more bool)
}
