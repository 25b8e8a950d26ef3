package inflight

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// Its machine has lost its power. Whoever keeps the connection would wait for a quarter of an hour.
func TestAConnectionToADeadEndpointOfOursIsEnded(t *testing.T) {
	var placements Closer
	endpoint, machine := pair(t)
	conn, up := &fakeConn{}, upstream.Conn{Endpoint: endpoint}
	placements.Add(&Placement{Conn: conn, Dead: up.DeadCheck()})
	say := func() {
		if _, err := endpoint.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	say()
	if _, err := io.ReadFull(machine, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	placements.EvictDead(time.Second)
	placements.EvictDead(time.Minute)
	if conn.evicted {
		t.Fatal("a living endpoint's connection is ended")
	}
	raw, err := machine.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := sever.Lose(raw, 1000); err != nil {
		t.Fatal(err)
	}
	say()
	now := time.Minute
	polltest.AwaitFor(t, 30*time.Second, "end of the dead endpoint's connection", func() bool {
		now += 3 * time.Second
		placements.EvictDead(now)
		return conn.evicted
	})
}

// pair is both ends of a connection.
func pair(t *testing.T) (a, b *socket.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	d, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return adopted(t, c), adopted(t, d)
}

func adopted(t *testing.T, c net.Conn) *socket.Conn {
	t.Helper()
	out, err := socket.Adopt(c.(*net.TCPConn))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = out.Close() })
	return out
}
