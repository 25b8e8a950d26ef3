package socket

import (
	"fmt"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

// sharedListener returns a Listener, and a second descriptor of its socket such as a successor has.
func sharedListener(t *testing.T) (l *Listener, successor *Conn) {
	t.Helper()
	plain, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	if l, err = Listen(plain); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	fd, err := unix.FcntlInt(uintptr(l.c.fd), unix.F_DUPFD_CLOEXEC, 0) //nolint:gosec // a descriptor
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	return l, &Conn{fd: fd}
}

func TestABoundEndsOnRequestByItselfAndWithItsListener(t *testing.T) {
	l, successor := sharedListener(t)
	length := func() uint32 { return successor.info().Sacked } // which is what a listener reports there
	usual := length()
	for _, end := range []func(){func() { l.Bound(0) }, func() {}, func() { _ = l.Close() }} {
		began := time.Now()
		if l.Bound(32); length() != 32 && time.Since(began) < boundLasts {
			t.Fatalf("%d connections may wait", length())
		}
		end()
		polltest.Eventually(t, time.Minute, func() string {
			if got := length(); got != usual {
				return fmt.Sprintf("%d connections may wait, want %d", got, usual)
			}
			return ""
		})
	}
}

func TestABoundThatAKilledProcessHasLeftEnds(t *testing.T) {
	l, other := sharedListener(t)
	usual := other.info().Sacked
	for _, killed := range []string{"predecessor", "successor"} {
		if err := unix.Listen(other.fd, 32); err != nil {
			t.Fatal(err)
		}
		polltest.Eventually(t, time.Minute, func() string {
			if l.Bound(0); other.info().Sacked != usual {
				return fmt.Sprintf("the bound of a %s stays", killed)
			}
			return ""
		})
	}
}

func TestAClientHasGivenUpIfItClosesAfterAWaitOrResets(t *testing.T) {
	const silence = 100 * time.Millisecond
	for name, c := range map[string]struct {
		end  func(*net.TCPConn)
		wait time.Duration
		want bool
	}{
		"it closes after a wait":    {func(c *net.TCPConn) { time.Sleep(2 * silence); _ = c.Close() }, silence, true},
		"it resets":                 {func(c *net.TCPConn) { _ = c.SetLinger(0); _ = c.Close() }, time.Minute, true},
		"it ends its request early": {func(c *net.TCPConn) { _ = c.CloseWrite() }, time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			l, _ := sharedListener(t)
			client, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(l.Addr().(*net.TCPAddr).AddrPort())) //nolint:errcheck // it is TCP
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = client.Close() })
			if _, err := client.Write([]byte("request")); err != nil {
				t.Fatal(err)
			}
			accepted, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = accepted.Close() })
			conn := accepted.(*Conn) //nolint:errcheck // a Listener has no other
			if conn.GaveUp(0) {
				t.Error("a client that waits has given up")
			}
			c.end(client)
			polltest.Eventually(t, time.Minute, func() string { return map[bool]string{false: "its end has not come"}[conn.HalfClosed()] })
			if got := conn.GaveUp(c.wait); got != c.want {
				t.Errorf("it has given up: %t", got)
			}
		})
	}
}
