package httpproxy

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

// Protocol is what a client speaks, by its first bytes.
type Protocol uint8

// The protocols.
const (
	undecided Protocol = iota // more bytes are needed
	Opaque                    // nothing that we read: carried as it is
	HTTP1
	HTTP2
)

func (p Protocol) String() string { return [...]string{"undecided", "opaque", "http1", "http2"}[p] }

const (
	preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	// maxRequestLine bounds what is read of a client to find out what it speaks.
	maxRequestLine = 16 << 10
	maxMethod      = 32
	maxEmptyLines  = 4
	// firstSniff is how much is read at first.
	firstSniff = 1 << 10
)

// classify tells what a client's first bytes begin. Only a whole HTTP/1 request line or a
// whole HTTP/2 preface is HTTP. CONNECT is not: what follows it is no request.
func classify(b []byte) Protocol {
	if n := min(len(b), len(preface)); string(b[:n]) == preface[:n] {
		if n == len(preface) {
			return HTTP2
		}
		return undecided
	}
	if b = b[emptyLines(b):]; string(b) == "\r" {
		return undecided
	}
	method, rest, found := bytes.Cut(b, []byte(" "))
	if len(method) == 0 && found || len(method) > maxMethod || !isToken(method) || found && string(method) == "CONNECT" {
		return Opaque
	}
	line, _, whole := bytes.Cut(rest[:min(len(rest), maxRequestLine)], []byte("\n"))
	for _, c := range line {
		if c < ' ' && c != '\r' || c == 0x7f {
			return Opaque
		}
	}
	if !whole {
		if len(rest) >= maxRequestLine {
			return Opaque
		}
		return undecided
	}
	target, version, found := bytes.Cut(bytes.TrimSuffix(line, []byte("\r")), []byte(" "))
	if found && len(target) > 0 && (string(version) == "HTTP/1.1" || string(version) == "HTTP/1.0") {
		return HTTP1
	}
	return Opaque
}

// emptyLines is the length of the empty lines that may precede a request (RFC 9112, section 2.2).
func emptyLines(b []byte) (n int) {
	for n < 2*maxEmptyLines && bytes.HasPrefix(b[n:], []byte("\r\n")) {
		n += 2
	}
	return n
}

// isToken says whether all of b may stand in a method (RFC 9110, 5.6.2).
func isToken(b []byte) bool {
	for _, c := range b {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case bytes.IndexByte([]byte("!#$%&'*+-.^_`|~"), c) >= 0:
		default:
			return false
		}
	}
	return true
}

// Sniff reads a client until it is known what it speaks, at most for wait: one that says
// nothing may be waiting for the server's greeting. head is all that was read; an error is
// a client that has gone.
func Sniff(c net.Conn, wait time.Duration) (head []byte, p Protocol, err error) {
	return SniffAfter(c, nil, wait)
}

// SniffAfter is Sniff for a client of which begun has been read.
func SniffAfter(c net.Conn, begun []byte, wait time.Duration) (head []byte, p Protocol, err error) {
	defer panics.Recover(panics.HTTP1, &err)
	if p = classify(begun); p != undecided {
		return begun, p, nil
	}
	if head, p, err = sniffArrived(c, begun); p != undecided {
		return head, p, err
	}
	_ = c.SetReadDeadline(time.Now().Add(wait))
	defer func() { _ = c.SetReadDeadline(time.Time{}) }()
	for {
		if len(head) == cap(head) {
			head = append(make([]byte, 0, max(2*cap(head), firstSniff)), head...)
		}
		n, err := c.Read(head[len(head):cap(head)])
		head = head[:len(head)+n]
		if p = classify(head); p != undecided {
			return head, p, nil
		}
		if errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) {
			return head, Opaque, nil
		}
		if err != nil {
			return head, Opaque, err
		}
	}
}

// sniffArrived looks at what has come already. Most requests arrive before their connection is accepted, and then
// cost neither a timer nor a wait.
func sniffArrived(c net.Conn, begun []byte) (head []byte, p Protocol, err error) {
	t, ok := c.(Transport)
	if !ok {
		return slices.Clip(begun), undecided, nil
	}
	buf := buffers.Get().(*[bufferSize]byte) //nolint:errcheck // the pool has nothing else
	defer buffers.Put(buf)
	n, err := t.Take(buf[:firstSniff])
	if head = slices.Concat(begun, buf[:n]); err != nil && !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, io.EOF) {
		return head, Opaque, err
	}
	return head, classify(head), nil
}

// IsHTTP2 says whether a client's first bytes are HTTP/2's preface.
func IsHTTP2(head []byte) bool { return classify(head) == HTTP2 }
