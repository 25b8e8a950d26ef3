package socket

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Dial connects to an address within patience, and before ctx ends.
func Dial(ctx context.Context, to netip.AddrPort, patience time.Duration) (*Conn, error) {
	c, err := dial(ctx, to, patience)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return c, nil
}

func dial(ctx context.Context, to netip.AddrPort, patience time.Duration) (*Conn, error) {
	fd, err := begin(to)
	if err != nil {
		return nil, err
	}
	c := &Conn{fd: fd, remote: to, fresh: true, calm: true, age: young}
	if err := all.add(c); err != nil {
		shut(fd)
		return nil, err
	}
	if !connected(fd) { // as a rule it is, if the endpoint is on our own node
		err = c.arrive(ctx, patience)
	}
	if err == nil && itself(fd, to) {
		err = os.NewSyscallError("connect", unix.ECONNREFUSED)
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// Adopt takes a connection of package net over, which ends with that.
func Adopt(old *net.TCPConn) (*Conn, error) {
	c, err := share(old)
	if err = errors.Join(err, old.Close()); err != nil {
		if c != nil {
			_ = c.Close()
		}
		return nil, err
	}
	c.remote = old.RemoteAddr().(*net.TCPAddr).AddrPort()
	return c, nil
}

// share makes a Conn of another descriptor of a socket.
func share(s syscall.Conn) (*Conn, error) {
	raw, err := s.SyscallConn()
	if err != nil {
		return nil, err
	}
	fd, inner := 0, error(nil)
	err = raw.Control(func(at uintptr) { fd, inner = unix.FcntlInt(at, unix.F_DUPFD_CLOEXEC, 0) })
	if err = errors.Join(err, os.NewSyscallError("fcntl", inner)); err != nil {
		return nil, err
	}
	c := &Conn{fd: fd}
	if err := all.add(c); err != nil {
		shut(fd)
		return nil, err
	}
	return c, nil
}
