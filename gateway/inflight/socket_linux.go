package inflight

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// traffic is what the kernel knows of a connection's traffic.
type traffic struct {
	received, sent uint64        // bytes since its beginning
	quiet          time.Duration // since data last came or went
	lastTurn       time.Duration // from one side's last data to the other's
	undelivered    bool          // the peer has yet to acknowledge some data
}

// trafficOf asks the kernel.
func trafficOf(c syscall.Conn) (u traffic, err error) {
	err = control(c, func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return err
		}
		u = traffic{received: info.Bytes_received, sent: info.Bytes_acked, undelivered: info.Unacked+info.Notsent_bytes > 0,
			lastTurn: (time.Duration(info.Last_data_recv) - time.Duration(info.Last_data_sent)).Abs() * time.Millisecond,
			quiet:    time.Duration(min(info.Last_data_recv, info.Last_data_sent)) * time.Millisecond}
		return nil
	})
	return u, err
}

// hasUnread says whether received data waits in the kernel, as it does while the other end reads slowly.
func hasUnread(c syscall.Conn) bool {
	var n int
	err := control(c, func(fd int) (err error) {
		n, err = unix.IoctlGetInt(fd, unix.SIOCINQ)
		return err
	})
	return err != nil || n > 0
}

// setPace bounds what a connection sends, in bytes per second; the kernel paces it by itself.
func setPace(c syscall.Conn, rate int64) error {
	return control(c, func(fd int) error {
		return unix.SetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE, uint64(rate)) //nolint:gosec // positive
	})
}

func control(c syscall.Conn, f func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var inner error
	if err := raw.Control(func(fd uintptr) { inner = f(int(fd)) }); err != nil {
		return err
	}
	return inner
}

// Quiet is how long no data has come or gone on a connection; 0 where the kernel does not say.
func Quiet(c syscall.Conn) time.Duration {
	u, _ := trafficOf(c)
	return u.quiet
}
