// Package testport reserves loopback ports for tests of servers that take an address, not a listener.
//
// A port that a test finds by listening and closing is free for anyone: the kernel may hand it to another test or
// process before the server binds it, or while the server restarts.
package testport

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// Reserve returns an address on 127.0.0.1 that refuses connections until a server listens on it. Until the
// test ends, the kernel assigns its port to no other socket. The server must set SO_REUSEADDR, as net.Listen does.
func Reserve(t testing.TB) string {
	t.Helper()
	address, release, err := Hold()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return address
}

// Hold is Reserve for a server that outlives a test: the port is reserved until release is called.
func Hold() (address string, release func(), err error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", nil, err
	}
	defer stopListening(l)
	// An accepted connection keeps the port in use after the listener has closed.
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return "", nil, err
	}
	accepted, err := l.Accept()
	if err != nil {
		return "", nil, errors.Join(err, client.Close())
	}
	return l.Addr().String(), func() { _, _ = accepted.Close(), client.Close() }, nil
}

// stopListening closes a listener, and on Linux also ends the copy that a child process has until its exec.
// syscall.ForkLock would not do: Go tests for pidfds with a child that it starts without that lock.
func stopListening(l *net.TCPListener) {
	if raw, err := l.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) }) // other systems may refuse
	}
	_ = l.Close()
}
