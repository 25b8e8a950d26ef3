//go:build bench

package gatewaybench

import (
	"errors"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// atOnce is how many clients there are at any time.
const atOnce = 16

// answering gives the address of an endpoint that only ever echoes short messages.
func (w *world) answering() string {
	w.t.Helper()
	return w.looping(answer)
}

// looping gives the address of an endpoint that is one loop, which ends when accept fails.
func (w *world) looping(loop func(listener int) error) string {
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
	defer func() { _ = f.Close() }()
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0) // Go's poller would wake up for each client of a file
	if err != nil {
		w.t.Fatal(err)
	}
	w.work.Go(func() {
		defer hangUp(fd)
		if err := loop(fd); !errors.Is(err, unix.EINVAL) { // which is what shutdown makes of accept
			w.t.Errorf("the endpoint: %v", err)
		}
	})
	w.t.Cleanup(func() { _ = unix.Shutdown(fd, unix.SHUT_RDWR) })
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
	said := make([]byte, talkLen)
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
			} else if n, _ := hear(int(e.Fd), said); n > 0 {
				_ = say(int(e.Fd), said[:n]) // a client that is gone is read next
			} else {
				hangUp(int(e.Fd))
			}
		}
	}
}

func (s *sockets) accept(listener int) error {
	fd, err := sys(unix.SYS_ACCEPT4, uintptr(listener), 0, 0, unix.SOCK_CLOEXEC)
	if err != nil {
		return err
	}
	return s.add(fd)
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
	open, failed := 0, 0
	for end := time.Now().Add(d); ; {
		for ; open < atOnce && time.Now().Before(end); open++ {
			if _, err := clients.call(to); err != nil {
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
			switch over, ok := clients.outcome(e); {
			case !over:
				continue
			case ok:
				served++
			default:
				failed++
			}
			hangUp(int(e.Fd))
			open--
		}
	}
	if failed > served/1000 {
		w.t.Fatalf("%s: %d of %d connections failed", p.name, failed, served+failed)
	}
	return served
}
