// Package tcpinfo asks the kernel about the TCP connection under a net.Conn. Every function accepts
// any connection, and answers as if nothing were known where there is no TCP socket below it.
package tcpinfo

import (
	"math"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Below is the connection under all layers of c. Closing that one never waits to say goodbye to a
// peer that does not read, as closing TLS does.
func Below(c net.Conn) net.Conn {
	for {
		upper, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			return c
		}
		c = upper.NetConn()
	}
}

// Unacknowledged is how long ago the peer's kernel last acknowledged anything, while it leaves
// retransmitted bytes of ours without an answer; 0 when it does not.
func Unacknowledged(c net.Conn) time.Duration {
	if info := get(c); info != nil {
		return unanswered(info)
	}
	return 0
}

// lostInARow is how many times in a row our kernel must have sent the same in vain. The first
// time is a lost segment like any other. A dead link gets there within a second at round trips of
// up to 300 ms: before a PING is overdue.
const lostInARow = 2

// unanswered is Unacknowledged by what the kernel says. Bytes in flight alone mean nothing: on a
// connection that was quiet the last acknowledgement is old, and theirs is still to come. A peer
// that does not read closes its window, and then nothing is in flight.
func unanswered(info *unix.TCPInfo) time.Duration {
	if info.Unacked == 0 || info.Retransmits < lostInARow {
		return 0
	}
	return time.Duration(info.Last_ack_recv) * time.Millisecond
}

// Acknowledged says whether the peer's kernel has all that ours has sent.
func Acknowledged(c net.Conn) bool {
	info := get(c)
	return info != nil && info.Unacked == 0
}

// Missed says whether the peer lacks more of ours than can be in flight: something that had to be
// sent again, or the answers to three heartbeats.
func Missed(c net.Conn) bool {
	info := get(c)
	return info != nil && (info.Unacked >= 3 || info.Unacked > 0 && (info.Retransmits > 0 || info.Retrans > 0))
}

// MinRoundTrip is the shortest round trip that the kernel has measured lately; 0 is unknown.
func MinRoundTrip(c net.Conn) time.Duration {
	if info := get(c); info != nil && info.Min_rtt != math.MaxUint32 {
		return time.Duration(info.Min_rtt) * time.Microsecond
	}
	return 0
}

// RoundTrip is the kernel's smoothed round trip; 0 is unknown.
func RoundTrip(c net.Conn) time.Duration {
	if info := get(c); info != nil {
		return time.Duration(info.Rtt) * time.Microsecond
	}
	return 0
}

// SinceData is how long ago the kernel last received data; 0 is unknown.
func SinceData(c net.Conn) time.Duration {
	if info := get(c); info != nil {
		return time.Duration(info.Last_data_recv) * time.Millisecond
	}
	return 0
}

// Segments are a connection's segments with data. Received includes repeated ones.
type Segments struct{ Sent, Resent, Received uint32 }

// Count returns a connection's segments, and false if they are not known.
func Count(c net.Conn) (Segments, bool) {
	info := get(c)
	if info == nil {
		return Segments{}, false
	}
	return Segments{Sent: info.Data_segs_out, Resent: info.Total_retrans, Received: info.Data_segs_in}, true
}

// LimitUnsent makes writes wait while the kernel holds that many bytes which it has not sent yet.
// Bytes in flight do not count, so the connection's rate stays as it is.
func LimitUnsent(c net.Conn, bytes int) {
	control(c, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
}

// SetCongestion changes the connection's congestion control, if the kernel has that one and allows it.
func SetCongestion(c net.Conn, name string) {
	control(c, func(fd int) { _ = unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, name) })
}

// CheckCongestion returns why SetCongestion would have no effect, or nil.
func CheckCongestion(name string) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }()
	return unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, name)
}

func get(c net.Conn) (info *unix.TCPInfo) {
	control(c, func(fd int) {
		if got, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			info = got
		}
	})
	return info
}

func control(c net.Conn, f func(fd int)) {
	socket, ok := Below(c).(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) }) //nolint:gosec // a descriptor
	}
}
