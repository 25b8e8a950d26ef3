package egress

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// speaker is a client, and the reader of its first limit bytes.
func speaker(t *testing.T, limit int) (net.Conn, *socket.Conn, *early) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	client := dial(t, l.Addr().String())
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	ours := adopted(t, c.(*net.TCPConn))
	t.Cleanup(func() { _ = ours.Close() })
	return client, ours, readEarly(ours, limit)
}

func TestTheRelayGoesOnWhereEarlyDataHasEnded(t *testing.T) {
	client, ours, first := speaker(t, 1000)
	said := strings.Repeat("0123456", 200)
	for i, part := range []string{said[:500], said[500:]} {
		if _, err := io.WriteString(client, part); err != nil {
			t.Fatal(err)
		}
		for len(first.buf) < 500*(i+1) {
			<-first.more
			first.gather()
		}
	}
	_ = client.Close()
	early := string(first.sofar())
	first.stop()
	if rest, err := io.ReadAll(ours); early != said[:1000] || string(rest) != said[1000:] {
		t.Errorf("%d bytes go early and %d later, or other ones: %v", len(early), len(rest), err)
	}
}

func TestNothingGoesEarlyOfAClientThatHasResetMeanwhile(t *testing.T) {
	client, _, first := speaker(t, 1000)
	_, _ = io.WriteString(client, "buy")
	eventually(t, "request", func() bool { return string(first.sofar()) == "buy" })
	tunnel.Reset(client)
	eventually(t, "end of it", func() bool { return first.sofar() == nil })
}
