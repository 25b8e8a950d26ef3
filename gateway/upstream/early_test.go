package upstream

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// speaker is a client, and the reader of its first limit bytes.
func speaker(t *testing.T, limit int) (net.Conn, *socket.Conn, *Early) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	ours, err := socket.Adopt(c.(*net.TCPConn))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ours.Close() })
	return client, ours, ReadEarly(ours, limit)
}

func TestTheRelayGoesOnWhereEarlyDataHasEnded(t *testing.T) {
	client, ours, first := speaker(t, 1000)
	said := strings.Repeat("0123456", 200)
	for i, part := range []string{said[:500], said[500:]} {
		if _, err := io.WriteString(client, part); err != nil {
			t.Fatal(err)
		}
		for len(first.Data) < 500*(i+1) {
			<-first.more
			first.gather()
		}
	}
	_ = client.Close()
	early := string(first.sofar())
	first.Stop()
	if rest, err := io.ReadAll(ours); early != said[:1000] || string(rest) != said[1000:] {
		t.Errorf("%d bytes go early and %d later, or other ones: %v", len(early), len(rest), err)
	}
}

func TestNothingGoesEarlyOfAClientThatHasResetMeanwhile(t *testing.T) {
	client, _, first := speaker(t, 1000)
	_, _ = io.WriteString(client, "buy")
	polltest.AwaitFor(t, 30*time.Second, "request", func() bool { return string(first.sofar()) == "buy" })
	tunnel.Reset(client)
	polltest.AwaitFor(t, 30*time.Second, "end of it", func() bool { return first.sofar() == nil })
}
