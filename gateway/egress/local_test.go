package egress

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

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

func descriptors(t *testing.T) int {
	t.Helper()
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(files)
}

// With pipes each client would take six descriptors, four of them unasked.
func TestAnIdleLocalClientHoldsTwoDescriptors(t *testing.T) {
	const clients = 20
	p := make(pipes, maxPipes)
	var work sync.WaitGroup
	ends := make([]*socket.Conn, 0, 2*clients)
	before := descriptors(t)
	for range clients {
		client, in := pair(t)
		out, endpoint := pair(t)
		work.Go(func() { _, _ = p.splice(in, out, nil) })
		for _, way := range [][2]*socket.Conn{{client, endpoint}, {endpoint, client}} {
			if _, err := way[0].Write([]byte("x")); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(way[1], make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
		}
		ends = append(ends, client, endpoint)
	}
	if n := descriptors(t) - before; n > 4*clients+clients/2 { // with the clients' and the endpoints' own
		t.Errorf("%d local clients hold %d descriptors", clients, n-2*clients)
	}
	for _, c := range ends {
		_ = c.Close()
	}
	work.Wait()
}

func TestBulkOfLocalClientsArrivesWhole(t *testing.T) {
	p := make(pipes, maxPipes)
	client, in := pair(t)
	out, endpoint := pair(t)
	want := bytes.Repeat([]byte("0123456789abcde"), piped*5/4/15) // more than goes through one pipe
	var work sync.WaitGroup
	work.Go(func() { _, _ = p.splice(in, out, nil) })
	work.Go(func() { _, _ = client.Write(want); _ = client.CloseWrite() })
	got, err := io.ReadAll(endpoint)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes of %d, or other ones: %v", len(got), len(want), err)
	}
	_ = endpoint.Close()
	work.Wait()
}
