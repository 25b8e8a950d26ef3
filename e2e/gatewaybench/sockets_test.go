//go:build bench

package gatewaybench

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Clients and endpoint share the processors with the proxies that are compared. So each is one
// thread's loop of as few system calls as possible, alike for all pairs. Go's scheduler is not told
// of these: its monitor would wake up every 20 µs, and hand their threads about.

// loops is how many of them run at once; each keeps one of Go's processors while it waits.
const loops = 2

//go:uintptrescapes
func sys(number, a, b, c, d uintptr) (int, error) {
	n, _, errno := unix.RawSyscall6(number, a, b, c, d, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil //nolint:gosec // a length or a descriptor
}

func hear(fd int, p []byte) (int, error) {
	return sys(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), 0)
}

// say sends what is too short to fill a socket.
func say(fd int, p []byte) error {
	_, err := sys(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), unix.MSG_NOSIGNAL)
	return err
}

func hangUp(fd int) { _, _ = sys(unix.SYS_CLOSE, uintptr(fd), 0, 0, 0) }

func sockaddr(address string) *unix.SockaddrInet4 {
	at := netip.MustParseAddrPort(address)
	return &unix.SockaddrInet4{Port: int(at.Port()), Addr: at.Addr().As4()}
}

// connect begins to.
func connect(fd int, to *unix.SockaddrInet4) error {
	at := unix.RawSockaddrInet4{Family: unix.AF_INET, Port: binary.NativeEndian.Uint16([]byte{byte(to.Port >> 8), byte(to.Port)}), Addr: to.Addr}
	if _, err := sys(unix.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&at)), unix.SizeofSockaddrInet4, 0); !errors.Is(err, unix.EINPROGRESS) {
		return err
	}
	return nil
}

// sockets tells which of many have something to read.
type sockets struct {
	epoll    int
	events   [32]unix.EpollEvent
	patience unix.Timespec
}

func newSockets() (*sockets, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	return &sockets{epoll: fd}, err
}

// add watches one until it is closed.
func (s *sockets) add(fd int) error { return s.watch(unix.EPOLL_CTL_ADD, fd, unix.EPOLLIN) }

func (s *sockets) watch(how, fd int, what uint32) error {
	return unix.EpollCtl(s.epoll, how, fd, &unix.EpollEvent{Events: what, Fd: int32(fd)}) //nolint:gosec // a descriptor
}

// wait returns those that are ready, none after patience.
func (s *sockets) wait(patience time.Duration) ([]unix.EpollEvent, error) {
	for end := time.Now().Add(patience); ; patience = time.Until(end) {
		s.patience = unix.NsecToTimespec(int64(max(patience, 0)))
		n, err := sys(unix.SYS_EPOLL_PWAIT2, uintptr(s.epoll), uintptr(unsafe.Pointer(&s.events)), uintptr(len(s.events)), uintptr(unsafe.Pointer(&s.patience)))
		if !errors.Is(err, unix.EINTR) {
			return s.events[:n], err
		}
	}
}

func (s *sockets) close() { hangUp(s.epoll) }

// call begins a client that says one byte.
func (s *sockets) call(to *unix.SockaddrInet4) (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	if err = connect(fd, to); err == nil {
		err = s.speak(unix.EPOLL_CTL_ADD, fd)
	}
	if err != nil {
		hangUp(fd)
	}
	return fd, err
}

var greeting = []byte{doEcho}

// speak says a client's byte and watches for the answer, or for being connected if it is not yet.
func (s *sockets) speak(how, fd int) error {
	if errors.Is(say(fd, greeting), unix.EAGAIN) {
		return s.watch(how, fd, unix.EPOLLOUT|unix.EPOLLONESHOT)
	}
	return s.watch(how, fd, unix.EPOLLIN|unix.EPOLLONESHOT) // another error is read there
}

// outcome goes on with a client that call has begun and that is ready.
func (s *sockets) outcome(e unix.EpollEvent) (over, served bool) {
	if e.Events&unix.EPOLLOUT != 0 && s.speak(unix.EPOLL_CTL_MOD, int(e.Fd)) == nil {
		return false, false
	}
	var said [1]byte
	n, _ := hear(int(e.Fd), said[:])
	return true, n == 1 && said[0] == doEcho
}
