package lasttable

import (
	"strconv"

	"golang.org/x/sys/unix"
)

// networkNamespace is a number that no other network namespace has had since the boot; "" before Linux 5.14.
func networkNamespace() string {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer func() { _ = unix.Close(fd) }()
	cookie, err := unix.GetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_NETNS_COOKIE)
	if err != nil {
		return ""
	}
	return strconv.FormatUint(cookie, 10)
}
