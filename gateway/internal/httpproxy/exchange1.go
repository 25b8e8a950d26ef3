package httpproxy

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy/http1"
)

// recheckAfter is how long after Open a reused connection is checked again before the request is written.
const recheckAfter = 10 * time.Millisecond

// http1Exchange has a Conn to itself.
type http1Exchange struct {
	conn    *Conn
	reused  bool
	checked time.Time

	// The reader's.
	body     http1.Body
	final    bool // the final head has been read
	heard    bool // any head has
	complete bool

	mu      sync.Mutex
	method  string
	written bool // some of the request may have gone out
	last    bool // its end is being written
	sent    bool // its end has been
	spoiled bool // the connection is not to be reused
	closed  bool
}

func (x *http1Exchange) Write(p Part) error {
	var connection string
	x.mu.Lock()
	if x.closed {
		x.mu.Unlock()
		return ErrUnprocessed
	}
	if h := p.Head; h != nil {
		if x.reused && time.Since(x.checked) > recheckAfter && !x.conn.quiet() {
			x.mu.Unlock()
			x.conn.Close()
			return ErrUnprocessed
		}
		// Many servers ignore the body of a GET, and would take it for the next request.
		x.method, x.spoiled = h.Method, x.spoiled || h.v1.Length != 0 && (h.Method == http.MethodGet || h.Method == http.MethodHead)
		if h.v1.Version10 && h.v1.Persistent {
			connection = "keep-alive"
		}
		x.spoiled = x.spoiled || h.v1.Version10 && !h.v1.Persistent
	}
	x.written, x.last = true, p.End
	x.mu.Unlock()
	n, err := writeHTTP1(x.conn.transport, p, connection)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.written, x.sent = p.Head == nil || n > 0, p.End && err == nil
	return err
}

func (x *http1Exchange) Read() (Part, error) {
	in := &x.conn.in
	if x.final {
		return x.checkBody(in.body(&x.body))
	}
	raw, err := in.head(maxResponseHead)
	if err != nil {
		return Part{}, x.noHead(err)
	}
	x.mu.Lock()
	parsed, err := http1.ParseResponse(raw, x.method)
	x.spoiled = x.spoiled || err != nil || parsed.Irregular || parsed.Status >= 200 && (!parsed.Persistent || !x.last)
	x.mu.Unlock()
	if err != nil {
		return Part{}, MalformedError(err.Error())
	}
	if parsed.Status == http.StatusSwitchingProtocols {
		return Part{}, MalformedError("it switches protocols, and no upgrade was asked for")
	}
	head := headOf(parsed)
	if x.heard = true; head.informational() {
		return Part{Head: head}, nil
	}
	x.final, x.body = true, http1.NewBody(parsed.Length)
	p, err := x.checkBody(in.buffered(&x.body))
	p.Head = head
	return p, err
}

func (x *http1Exchange) checkBody(p Part, err error) (Part, error) {
	if framing, ok := errors.AsType[http1.FramingError](err); ok {
		return Part{}, MalformedError(framing)
	}
	x.complete = p.End
	return p, podError(err)
}

// noHead tells what the end of the connection before a response means.
func (x *http1Exchange) noHead(err error) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.spoiled = true
	switch {
	case errors.Is(err, errHeadTooLarge):
		return MalformedError("its header exceeds 1 MiB")
	case !x.written:
		x.closed = true // so that it stays true
		return ErrUnprocessed
	case x.reused && !x.heard && len(x.conn.in.unread) == 0:
		return ErrStale
	}
	return podError(err)
}

// podError words the end of a pod's connection for the client.
func podError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) {
		return errClosed
	}
	return err
}

// spoil returns false once the connection may be another exchange's.
func (x *http1Exchange) spoil() (ours bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.spoiled = true
	return !x.closed
}

func (x *http1Exchange) CloseWrite() {
	if x.spoil() {
		_ = x.conn.transport.CloseWrite() // Read tells of a connection that has ended
	}
}

func (x *http1Exchange) Abort() {
	if x.spoil() {
		x.conn.Close()
	}
}

func (x *http1Exchange) Close(Result) {
	x.mu.Lock()
	x.closed = true
	reusable := x.sent && x.complete && !x.spoiled && len(x.conn.in.unread) == 0
	x.mu.Unlock()
	x.conn.in.release()
	if !reusable {
		x.conn.Close()
	}
	x.conn.release()
}
