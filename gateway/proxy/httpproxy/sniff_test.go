package httpproxy

import (
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"
)

// arrivedConn has some bytes at once, and the others for a reader that waits.
type arrivedConn struct {
	net.Conn
	arrived, later *strings.Reader
	empty          error // of a Take that finds nothing
	deadlines      int
}

func (c *arrivedConn) Take(p []byte) (int, error) {
	if c.arrived.Len() == 0 {
		return 0, c.empty
	}
	return c.arrived.Read(p)
}

func (c *arrivedConn) Read(p []byte) (int, error)      { return io.MultiReader(c.arrived, c.later).Read(p) }
func (*arrivedConn) Await() error                      { return nil }
func (*arrivedConn) CloseWrite() error                 { return nil }
func (c *arrivedConn) SetReadDeadline(time.Time) error { c.deadlines++; return nil }

func TestSniffWaitsOnlyForWhatHasNotArrived(t *testing.T) {
	const line = "GET / HTTP/1.1\r\n"
	long := "GET /" + strings.Repeat("x", 3*firstSniff) + " HTTP/1.1\r\n"
	for name, c := range map[string]struct {
		begun, arrived, later string
		empty, fails          error
		want                  Protocol
		waits                 bool
	}{
		"a request line":  {arrived: line, want: HTTP1},
		"the rest of one": {begun: line[:1], arrived: line[1:], want: HTTP1},
		"half of one":     {arrived: line[:7], later: line[7:], want: HTTP1, waits: true},
		"a long one":      {arrived: long, want: HTTP1, waits: true},
		"nothing yet":     {empty: syscall.EAGAIN, later: preface, want: HTTP2, waits: true},
		"the end":         {empty: io.EOF, want: Opaque, waits: true},
		"a reset":         {empty: syscall.ECONNRESET, fails: syscall.ECONNRESET, want: Opaque},
	} {
		conn := &arrivedConn{arrived: strings.NewReader(c.arrived), later: strings.NewReader(c.later), empty: c.empty}
		head, p, err := SniffAfter(conn, []byte(c.begun), time.Second)
		if string(head) != c.begun+c.arrived+c.later || p != c.want || !errors.Is(err, c.fails) {
			t.Errorf("%s: got %q, %s and %v, want all bytes, %s and %v", name, head, p, err, c.want, c.fails)
		}
		if waited := conn.deadlines > 0; waited != c.waits {
			t.Errorf("%s: waited is %t, want %t", name, waited, c.waits)
		}
	}
}

func FuzzClassify(f *testing.F) {
	for _, s := range []string{"", "GET / HTTP/1.1\r\n", preface, "PRI * HTTP/2.0\r\n\r\nXX", "\x16\x03", "CONNECT a:1 HTTP/1.1\r\n", " / HTTP/1.1\n", "GET  HTTP/1.1\n", "\r\nGET / HTTP/1.1\r\n", "M-SEARCH * HTTP/1.0\n"} {
		for cut := range uint16(len(s) + 1) {
			f.Add([]byte(s), cut)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte, cut uint16) {
		last := classify(b)
		if last == undecided && len(b) >= maxRequestLine+maxMethod+2*maxEmptyLines+1 {
			t.Fatalf("%d bytes, and undecided", len(b))
		}
		// Once decided, more bytes change nothing.
		i := int(cut) % (len(b) + 1)
		if p := classify(b[:i]); p != undecided && p != last {
			t.Fatalf("%s after %d bytes, and %s after %d", p, i, last, len(b))
		}
	})
}
