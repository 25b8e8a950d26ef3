package httpproxy

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// UnstampedConn is Unstamp for a client's own connection to a pod: it removes the caller header from the HTTP/1 and
// HTTP/2 requests that are written to it. Unlike a StampedConn, it carries other protocols too. Reads are the socket's own.
type UnstampedConn struct {
	*socket.Conn
	filter  callerFilter
	refused func(error)
}

// NewUnstampedConn takes over a connection to a pod. refused is called before Write returns an ErrUnstampable.
func NewUnstampedConn(pod *socket.Conn, refused func(error)) *UnstampedConn {
	return &UnstampedConn{Conn: pod, refused: refused}
}

// Socket returns the connection to the pod.
func (c *UnstampedConn) Socket() *socket.Conn { return c.Conn }

// Transparent reports whether all further bytes pass unchanged, so that the writer may use Socket instead.
func (c *UnstampedConn) Transparent() bool { return c.filter.state == inTransparent }

// Write implements io.Writer.
func (c *UnstampedConn) Write(p []byte) (int, error) {
	if err := c.send(c.filter.scan(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// CloseWrite passes on an unfinished head, and then that the client has closed its sending side.
func (c *UnstampedConn) CloseWrite() error {
	return errors.Join(c.send(c.filter.flush()), c.Conn.CloseWrite())
}

func (c *UnstampedConn) send(out []byte, err error) error {
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrUnstampable, err)
		c.refused(err)
		return err
	}
	if len(out) > 0 {
		_, err = c.Conn.Write(out)
	}
	return err
}

// filterState is what a callerFilter expects next.
type filterState uint8

const (
	// inRequestLine bytes pass at once, because they may belong to a protocol that waits for an answer.
	inRequestLine filterState = iota
	inFields
	inBody
	inHTTP2
	// inUnknown bytes have no framing that the filter can follow, although a lenient server might.
	inUnknown
	inTransparent
)

const (
	// binaryOpeners are the first bytes of SPDY and of unfragmented WebSocket frames. No request begins with one.
	// The first byte of TLS is not among them: it is a control character, and some servers skip those before a request line.
	binaryOpeners = "\x80\x81\x82\x88\x89\x8a\xc1\xc2"
	// prefaceLine is the part of HTTP/2's preface that looks like a request line.
	prefaceLine = "PRI * HTTP/2.0\r\n"
)

var errUnreadableCaller = errors.New("the client sent Causeway-Caller in bytes that are not well-formed HTTP")

// callerFilter removes the caller header from the bytes that a client sends on one connection. It never sees the pod's
// answers: a client that has switched protocols stops sending requests. The zero value is at the connection's start.
type callerFilter struct {
	state filterState
	// lineEnd has the last bytes of the request line so far. It is empty between requests.
	lineEnd []byte
	// head has a stand-in for the request line, which has passed, and then the fields so far.
	head    []byte
	standIn int
	body    http1.Redactor
	http2   *callerFilter2
	finder  callerFinder
}

// scan returns what the pod gets in place of p, which may be p itself. After an error the connection must end.
func (f *callerFilter) scan(p []byte) (all []byte, err error) {
	unchanged := true // all is p[:at]
	for at := 0; at < len(p); {
		out, n, err := f.step(p[at:])
		if err != nil {
			return nil, err
		}
		unchanged = unchanged && len(out) == n && (n == 0 || &out[0] == &p[at])
		at += n
		switch {
		case unchanged:
			all = p[:at:at]
		case len(all) == 0:
			all = slices.Clip(out)
		default:
			all = append(all, out...)
		}
	}
	return all, nil
}

// flush returns what scan has held back, at the end of the client's bytes.
func (f *callerFilter) flush() ([]byte, error) {
	if f.state != inFields {
		return nil, nil
	}
	return f.scan(f.giveUpHead())
}

// step takes n bytes. If it takes none, it has changed the state.
func (f *callerFilter) step(p []byte) (out []byte, n int, err error) {
	switch f.state {
	case inRequestLine:
		n = f.scanRequestLine(p)
		return p[:n], n, f.finder.check(p[:n])
	case inFields:
		return f.scanFields(p)
	case inBody:
		return f.scanBody(p)
	case inHTTP2:
		return f.http2.step(p)
	case inUnknown:
		return p, len(p), f.finder.check(p)
	}
	return p, len(p), nil
}

func (f *callerFilter) scanRequestLine(p []byte) (n int) {
	if len(f.lineEnd) == 0 && strings.IndexByte(binaryOpeners, p[0]) >= 0 {
		f.state = inTransparent
		return 0
	}
	const kept = len(prefaceLine) + 1
	line, _, whole := bytes.Cut(p, []byte("\n"))
	if n = len(line); whole {
		n++
	}
	f.lineEnd = append(f.lineEnd, p[max(0, n-kept):n]...)
	f.lineEnd = f.lineEnd[:copy(f.lineEnd, f.lineEnd[max(0, len(f.lineEnd)-kept):])]
	if !whole {
		return n
	}
	switch end := string(f.lineEnd); {
	case end == "\r\n": // empty lines may precede a request
	case end == prefaceLine:
		f.state, f.http2 = inHTTP2, newCallerFilter2()
	case strings.HasSuffix(end, " HTTP/1.1\r\n"), strings.HasSuffix(end, " HTTP/1.0\r\n"):
		f.head = []byte("GET /" + end[strings.LastIndexByte(end, ' '):])
		f.state, f.standIn = inFields, len(f.head)
	default:
		f.state = inUnknown
	}
	f.lineEnd = f.lineEnd[:0]
	return n
}

// scanFields holds a request's fields back until they have ended.
func (f *callerFilter) scanFields(p []byte) (out []byte, n int, err error) {
	before := len(f.head)
	f.head = append(f.head, p[:min(len(p), 1<<10)]...) // what lies behind the head is copied in vain
	end := http1.HeadLen(f.head, before)
	if end > 0 {
		f.head = f.head[:end]
	}
	n = len(f.head) - before
	if end == 0 && len(f.head) <= maxStampedHead {
		return nil, n, nil
	}
	head, malformed := http1.ParseRequest(string(f.head))
	if malformed != nil {
		out = f.giveUpHead()
		return out, n, f.finder.check(out)
	}
	f.state, f.head, f.body = inBody, nil, http1.NewRedactor(head.Length, isCallerHeader)
	if f.body.Done() {
		f.state = inRequestLine
	}
	return []byte(head.Without(isCallerHeader).Raw[f.standIn:]), n, nil
}

// giveUpHead returns the fields that were held back. The end of their request is unknown.
func (f *callerFilter) giveUpHead() []byte {
	fields := f.head[f.standIn:]
	f.state, f.head = inUnknown, nil
	return fields
}

func (f *callerFilter) scanBody(p []byte) (out []byte, n int, err error) {
	out, n, malformed := f.body.Scan(p)
	if malformed != nil {
		out, f.state = f.body.Held(), inUnknown
		return out, 0, f.finder.check(out)
	}
	if f.body.Done() {
		f.state = inRequestLine
	}
	return out, n, nil
}

// callerFinder looks for a line that begins like a caller header. The zero value is at the start of a line.
type callerFinder struct {
	// matched counts the bytes of the name that the line has begun with. It is -1 in any other line.
	matched int
}

// check takes the next bytes, and fails if they have the colon behind such a name.
func (f *callerFinder) check(p []byte) error {
	for i := 0; i < len(p); i++ {
		if f.matched < 0 {
			skipped := bytes.IndexAny(p[i:], "\r\n")
			if skipped < 0 {
				return nil
			}
			i += skipped
		}
		switch c, whole := p[i], f.matched == len(callerField); {
		case c == '\r' || c == '\n':
			f.matched = 0
		case (c == ' ' || c == '\t') && (f.matched == 0 || whole):
		case whole && c == ':':
			return errUnreadableCaller
		case !whole && foldNameByte(c) == callerField[f.matched]:
			f.matched++
		default:
			f.matched = -1
		}
	}
	return nil
}
