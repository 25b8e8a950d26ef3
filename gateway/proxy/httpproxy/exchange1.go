package httpproxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"syscall"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// http1Exchange has a Conn to itself.
type http1Exchange struct {
	conn   *Conn
	reused bool

	// The reader's.
	slot     headSlot
	body     http1.Body
	final    bool // the final head has been read
	heard    bool // any head has
	complete bool
	// phantomBody says that the response has announced a body that it must not have.
	phantomBody bool

	mu      sync.Mutex
	request *http1.Head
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
	if p.Head != nil {
		if x.request = p.Head.v1; x.request.Version10 && x.request.Persistent {
			connection = "keep-alive"
		}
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
	head, err := x.parse(raw)
	if err != nil {
		return Part{}, MalformedError(err.Error())
	}
	parsed := head.v1
	if parsed.Status == http.StatusSwitchingProtocols {
		return Part{}, MalformedError("it switches protocols, and no upgrade was asked for")
	}
	if x.heard = true; head.informational() {
		return Part{Head: head}, nil
	}
	x.phantomBody = parsed.Irregular && parsed.Persistent && parsed.Length == 0
	x.final, x.body = true, http1.NewBody(parsed.Length)
	p, err := x.checkBody(in.buffered(&x.body))
	p.Head = head
	return p, err
}

// parse reads a response's head, and decides what becomes of the connection.
func (x *http1Exchange) parse(raw string) (*Head, error) {
	x.mu.Lock()
	request, whole := x.request, x.last
	x.mu.Unlock()
	if request == nil {
		return nil, errors.New("the response arrived before the request was sent")
	}
	head, err := x.slot.parseHTTP1(raw, request.Method)
	if err != nil {
		return nil, err
	}
	response := head.v1
	if response.Irregular || response.Status >= 200 && (!whole || !reusable(request, response)) {
		x.spoil()
	}
	// The pod has not seen the client's Connection: close, and may rely on it to end the body.
	if whole && response.Length == http1.UntilClose && !request.Version10 && !request.Persistent && response.Get("connection") == "" {
		x.CloseWrite()
	}
	return head, nil
}

// reusable says whether another client's request may follow these two. Some servers leave a body unread that
// they have no use for, and would take it for the beginning of the next request.
func reusable(request, response *http1.Head) bool {
	bodyWanted := response.Status < 300 && (request.Method == http.MethodPost || request.Method == http.MethodPut || request.Method == http.MethodPatch)
	return response.Persistent && (request.Persistent || !request.Version10) && (request.Length == 0 || bodyWanted)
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
	case errors.Is(podError(err), errClosed) && !mayBeginResponse(x.conn.in.unread):
		return MalformedError("it is not HTTP") // such as the alert of a TLS server
	}
	return podError(err)
}

func mayBeginResponse(b []byte) bool {
	const version = "HTTP/"
	b = bytes.TrimLeft(b, "\r\n")
	return strings.HasPrefix(version, string(b[:min(len(b), len(version))]))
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
	clean := x.sent && x.complete && !x.spoiled && len(x.conn.in.unread) == 0
	x.mu.Unlock()
	x.conn.in.release()
	if x.phantomBody && x.conn.socket != nil { // each such request takes a connection: none may keep its port in TIME_WAIT
		_ = x.conn.socket.SetLinger(0)
	}
	if !clean {
		x.conn.Close()
	}
	x.conn.release()
}
