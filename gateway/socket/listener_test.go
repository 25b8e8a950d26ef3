package socket

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// A gateway's port is open before its first table, and tunnels connect at once.
func TestAClientThatWaitedInTheBacklogHasTheOptionsToo(t *testing.T) {
	plain, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	const early = 3
	for range early {
		client, err := net.Dial("tcp", plain.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() })
	}
	l, err := Listen(plain)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	for i := range early {
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		for level, option := range map[int]int{unix.IPPROTO_TCP: unix.TCP_NODELAY, unix.SOL_SOCKET: unix.SO_KEEPALIVE} {
			if on, err := unix.GetsockoptInt(c.(*Conn).fd, level, option); on == 0 || err != nil {
				t.Errorf("client %d lacks option %d of level %d (%v)", i, option, level, err)
			}
		}
		_ = c.Close()
	}
}
