package socket

import (
	"errors"
	"net"

	"golang.org/x/sys/unix"
)

// Listener accepts Conns.
type Listener struct {
	*net.TCPListener       // whose options are those of all that is accepted
	c                *Conn // waits at a descriptor of its own
	// emptied says that the backlog has been empty. Until then it may hold connections that are older than the options.
	emptied bool
	bound   queueBound
}

// Listen takes a listener over.
func Listen(l *net.TCPListener) (*Listener, error) {
	c, err := share(l)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	c.lasts = true
	_, _ = hasten(c.fd), keepAlive(c.fd)
	return &Listener{TCPListener: l, c: c}, nil
}

// Accept implements net.Listener. One goroutine may call it.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		if err := l.c.Await(); err != nil {
			return nil, err
		}
		if err := l.c.hold(); err != nil {
			return nil, fail("accept", err)
		}
		fd, from, err := accept(l.c.fd)
		l.c.release()
		l.c.more = !errors.Is(err, unix.EAGAIN)
		switch {
		case !l.c.more:
			l.emptied = true
			continue
		case err != nil:
			return nil, fail("accept", err)
		case !l.emptied:
			_, _ = hasten(fd), keepAlive(fd)
		}
		c := &Conn{fd: fd, remote: from}
		if err := all.add(c); err != nil {
			shut(fd)
			return nil, fail("accept", err)
		}
		return c, nil
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.bound.mu.Lock()
	defer l.bound.mu.Unlock()
	if l.bound.length != 0 { // a successor may have the same socket
		l.setLength(0)
	}
	return errors.Join(l.c.Close(), l.TCPListener.Close())
}
