package tunnel

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// unacknowledged is how long ago the peer's kernel has last acknowledged anything, while it
// leaves bytes of ours without an answer; 0 when it does not.
func unacknowledged(c net.Conn) time.Duration {
	if info := tcpInfo(c); info != nil {
		return unanswered(info)
	}
	return 0
}

// acknowledged says whether the peer's kernel has all that ours has sent.
func acknowledged(c net.Conn) bool {
	info := tcpInfo(c)
	return info != nil && info.Unacked == 0
}

// lostInARow is how many times in a row our kernel must have sent the same in vain. The first
// time is a lost segment like any other. A dead way gets there within a second on links of up to
// 300 ms: before a PING is overdue.
const lostInARow = 2

// unanswered is unacknowledged by what the kernel says. Bytes on their way alone mean nothing:
// on a connection that was quiet the last acknowledgement is old, and theirs is still to come. A
// peer that does not read closes its window, and then nothing is on its way.
func unanswered(info *unix.TCPInfo) time.Duration {
	if info.Unacked == 0 || info.Retransmits < lostInARow {
		return 0
	}
	return time.Duration(info.Last_ack_recv) * time.Millisecond
}

// countSegments are a connection's segments with data; false when they are not known.
func countSegments(c net.Conn) (segments, bool) {
	info := tcpInfo(c)
	if info == nil {
		return segments{}, false
	}
	return segments{sent: info.Data_segs_out, resent: info.Total_retrans}, true
}

// missed says whether the peer lacks more of ours than can be on its way: what had to be sent again, or
// the answers to three beats.
func missed(c net.Conn) bool {
	info := tcpInfo(c)
	return info != nil && (info.Unacked >= 3 || info.Unacked > 0 && (info.Retransmits > 0 || info.Retrans > 0))
}

// segmentsIn is how many segments with data have come, repeated ones included; 0 when that is not known.
func segmentsIn(c net.Conn) uint32 {
	if info := tcpInfo(c); info != nil {
		return info.Data_segs_in
	}
	return 0
}

// tcpInfo is what the kernel knows of a connection; nil if it is not one of TCP.
func tcpInfo(c net.Conn) *unix.TCPInfo {
	tcp, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	var info *unix.TCPInfo
	err = raw.Control(func(fd uintptr) {
		info, _ = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	})
	if err != nil {
		return nil
	}
	return info
}
