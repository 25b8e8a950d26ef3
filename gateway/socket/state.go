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
