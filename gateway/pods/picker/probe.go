package picker

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// heldProbeTimeout is how long one probe of a pod that is set aside waits. A pod that thaws reacts to it at once.
const heldProbeTimeout = 5 * time.Second

// reacts connects to a pod, ends the connection, and says whether the pod does anything about that. It
// returns false only when the timeout is over or ctx has ended.
func reacts(ctx context.Context, at netip.AddrPort, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := new(net.Dialer).DialTCP(ctx, "tcp", netip.AddrPort{}, at)
	if errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) {
		<-ctx.Done()
		return false
	}
	if err != nil { // a refusal costs clients no time, and a fault of this gateway is not the pod's
		return !errors.Is(err, context.Canceled) && !os.IsTimeout(err)
	}
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Unix(1, 0)) })()
	_ = c.CloseWrite() // the read tells
	_, err = c.Read(make([]byte, 1))
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

// received asks the kernel how many bytes a connection has received, read or not.
func received(c *socket.Conn) (n uint64, open bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil { //nolint:gosec // a descriptor
			n, open = info.Bytes_received, true
		}
	})
	return n, open
}
