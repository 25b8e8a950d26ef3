//go:build bench

package gatewaybench

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// Who brings and who answers new connections shares the processors with the gateways that are
// compared. So both are a loop of as few system calls as possible, alike for all pairs.

// atOnce is how many clients there are at any time.
const atOnce = 16

// sockets tells which of many have something to read.
type sockets struct {
	epoll  int
	events [2 * atOnce]unix.EpollEvent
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
	for {
		n, err := unix.EpollWait(s.epoll, s.events[:], int(patience.Milliseconds()))
		if !errors.Is(err, unix.EINTR) {
			return s.events[:max(n, 0)], err
		}
	}
}

func (s *sockets) close() { _ = unix.Close(s.epoll) }

// answering gives the address of an endpoint that only ever echoes single bytes.
func (w *world) answering() string {
	w.t.Helper()
	l, err := w.east.listen()
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	f, err := l.(*net.TCPListener).File()
	if err != nil {
		w.t.Fatal(err)
	}
	w.work.Go(func() {
		defer func() { _ = f.Close() }()
		if err := answer(int(f.Fd())); !errors.Is(err, unix.EINVAL) { // which is what shutdown makes of accept
			w.t.Errorf("the endpoint: %v", err)
		}
	})
	w.t.Cleanup(func() { _ = unix.Shutdown(int(f.Fd()), unix.SHUT_RDWR) })
	return l.Addr().String()
}

func answer(listener int) error {
	clients, err := newSockets()
	if err != nil {
		return err
	}
	defer clients.close()
	if err := clients.add(listener); err != nil {
		return err
	}
	said := make([]byte, 1)
	for {
		ready, err := clients.wait(time.Hour)
		if err != nil {
			return err
		}
		for _, e := range ready {
			if int(e.Fd) == listener {
				if err := clients.accept(listener); err != nil {
					return err
				}
			} else if n, _ := unix.Read(int(e.Fd), said); n == 1 {
				_, _ = unix.Write(int(e.Fd), said) // a client that is gone is read next
			} else {
				_ = unix.Close(int(e.Fd))
			}
		}
	}
}

func (s *sockets) accept(listener int) error {
	fd, _, err := unix.Accept4(listener, unix.SOCK_CLOEXEC)
	if err != nil {
		return err
	}
	return s.add(fd)
}

// call connects, and says the byte that is echoed.
func (s *sockets) call(to unix.Sockaddr) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err == nil {
		err = unix.Connect(fd, to)
	}
	if err == nil {
		_, err = unix.Write(fd, []byte{doEcho})
	}
	if err != nil {
		return err
	}
	return s.add(fd)
}

func sockaddr(address string) unix.Sockaddr {
	at := netip.MustParseAddrPort(address)
	return &unix.SockaddrInet4{Port: int(at.Port()), Addr: at.Addr().As4()}
}

// churn keeps atOnce clients on a pair for d, each of which connects, gets one byte answered and closes.
func (w *world) churn(p *pair, d time.Duration) (served int) {
	w.t.Helper()
	to := sockaddr(p.address)
	clients, err := newSockets()
	if err != nil {
		w.t.Fatal(err)
	}
	defer clients.close()
	said := make([]byte, 1)
	open, failed := 0, 0
	for end := time.Now().Add(d); ; {
		for ; open < atOnce && time.Now().Before(end); open++ {
			if err := clients.call(to); err != nil {
				w.t.Fatalf("%s: %v", p.name, err)
			}
		}
		if open == 0 {
			break
		}
		ready, err := clients.wait(10 * time.Second)
		if err != nil || len(ready) == 0 {
			w.t.Fatalf("%s: %d clients wait for an answer: %v", p.name, open, err)
		}
		for _, e := range ready {
			if n, _ := unix.Read(int(e.Fd), said); n == 1 && said[0] == doEcho {
				served++
			} else {
				failed++
			}
			_ = unix.Close(int(e.Fd))
			open--
		}
	}
	if failed > served/1000 {
		w.t.Fatalf("%s: %d of %d connections failed", p.name, failed, served+failed)
	}
	return served
}
