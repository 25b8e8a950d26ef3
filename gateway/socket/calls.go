package socket

import (
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The calls of this file are not told to Go's scheduler. None of them waits.

// call makes one. The errors are bare, so that asking in vain costs no allocation.
//
//go:uintptrescapes
func call(number, a, b, c, d, e uintptr) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall6(number, a, b, c, d, e, 0)
		switch errno {
		case 0:
			return int(n), nil //nolint:gosec // a length or a descriptor
		case unix.EINTR:
		default:
			return 0, errno
		}
	}
}

// read and write are recv and send, which go past the file system.
func read(fd int, p []byte) (int, error) {
	return call(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0)
}

func write(fd int, p []byte) (int, error) {
	return call(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_NOSIGNAL, 0)
}

// writeAll writes the first pieces, as many as the kernel takes at once.
func writeAll(fd int, pieces [][]byte) (int, error) {
	var room [8]unix.Iovec
	n := 0
	for ; n < min(len(pieces), len(room)); n++ {
		room[n].Base = unsafe.SliceData(pieces[n])
		room[n].SetLen(len(pieces[n]))
	}
	return call(unix.SYS_WRITEV, uintptr(fd), uintptr(unsafe.Pointer(&room)), uintptr(n), 0, 0)
}

func shut(fd int) { _, _ = call(unix.SYS_CLOSE, uintptr(fd), 0, 0, 0, 0) }

func shutdown(fd, how int) error {
	_, err := call(unix.SYS_SHUTDOWN, uintptr(fd), uintptr(how), 0, 0, 0)
	return os.NewSyscallError("shutdown", err)
}

func accept(fd int) (int, netip.AddrPort, error) {
	var from unix.RawSockaddrAny
	length := uint32(unix.SizeofSockaddrAny)
	n, err := call(unix.SYS_ACCEPT4, uintptr(fd), uintptr(unsafe.Pointer(&from)), uintptr(unsafe.Pointer(&length)), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	return n, address(&from), err
}

// address reads what the kernel says.
func address(a *unix.RawSockaddrAny) netip.AddrPort {
	port := func(p *uint16) uint16 { b := (*[2]byte)(unsafe.Pointer(p)); return uint16(b[0])<<8 | uint16(b[1]) }
	switch a.Addr.Family {
	case unix.AF_INET:
		in := (*unix.RawSockaddrInet4)(unsafe.Pointer(a))
		return netip.AddrPortFrom(netip.AddrFrom4(in.Addr), port(&in.Port))
	case unix.AF_INET6:
		in := (*unix.RawSockaddrInet6)(unsafe.Pointer(a))
		return netip.AddrPortFrom(netip.AddrFrom16(in.Addr), port(&in.Port))
	}
	return netip.AddrPort{}
}

func watch(epoll, how, fd int, what uint32) error {
	e := unix.EpollEvent{Events: what, Fd: int32(fd)} //nolint:gosec // a descriptor
	_, err := call(unix.SYS_EPOLL_CTL, uintptr(epoll), uintptr(how), uintptr(fd), uintptr(unsafe.Pointer(&e)), 0)
	return os.NewSyscallError("epoll_ctl", err)
}

func unwatch(epoll, fd int) {
	_, _ = call(unix.SYS_EPOLL_CTL, uintptr(epoll), unix.EPOLL_CTL_DEL, uintptr(fd), 0, 0)
}

// happened asks an epoll without waiting.
func happened(epoll int, got []unix.EpollEvent) int {
	n, _ := call(unix.SYS_EPOLL_PWAIT, uintptr(epoll), uintptr(unsafe.Pointer(unsafe.SliceData(got))), uintptr(len(got)), 0, 0)
	return n
}

// readable says whether a read may bring something, an end or an error included, and takes none of it.
func readable(fd int) bool {
	var now unix.Timespec
	what := unix.PollFd{Fd: int32(fd), Events: unix.POLLIN} //nolint:gosec // a descriptor
	// Not by call, which would move both to the heap.
	n, _, errno := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&what)), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	return n > 0 || errno != 0
}

// begin begins to connect.
func begin(to netip.AddrPort) (int, error) {
	family, length := unix.AF_INET, unix.SizeofSockaddrInet4
	var at unix.RawSockaddrInet6 // is longer than the other
	ip := to.Addr().Unmap()
	if ip.Is4() {
		in := (*unix.RawSockaddrInet4)(unsafe.Pointer(&at))
		in.Family, in.Addr = unix.AF_INET, ip.As4()
	} else {
		family, length = unix.AF_INET6, unix.SizeofSockaddrInet6
		at.Family, at.Addr = unix.AF_INET6, ip.As16()
	}
	*(*[2]byte)(unsafe.Pointer(&at.Port)) = [2]byte{byte(to.Port() >> 8), byte(to.Port())} // both have it there
	fd, err := call(unix.SYS_SOCKET, uintptr(family), unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0, 0)
	if err != nil {
		return 0, os.NewSyscallError("socket", err)
	}
	if _, err := call(unix.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&at)), uintptr(length), 0, 0); err != nil && err != unix.EINPROGRESS {
		shut(fd)
		return 0, os.NewSyscallError("connect", err)
	}
	return fd, nil
}

// connected says whether the other end has answered.
func connected(fd int) bool {
	_, err := end(fd, unix.SYS_GETPEERNAME)
	return err == nil
}

// itself says whether a socket has connected to itself: the kernel may give it the very port that it dials, if
// nobody listens there.
func itself(fd int, to netip.AddrPort) bool {
	ours, err := end(fd, unix.SYS_GETSOCKNAME)
	return err == nil && ours == netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
}

// end is the address of the end that a call names.
func end(fd int, which uintptr) (netip.AddrPort, error) {
	var at unix.RawSockaddrAny
	length := uint32(unix.SizeofSockaddrAny)
	_, err := call(which, uintptr(fd), uintptr(unsafe.Pointer(&at)), uintptr(unsafe.Pointer(&length)), 0, 0)
	return address(&at), err
}
