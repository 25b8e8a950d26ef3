package httpproxy

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// UpgradeClient is a client's connection that can also be read as a stream of bytes.
type UpgradeClient interface {
	ClientConn
	io.Reader
}

var errUnroutable = badRequest("this port has routes, so it takes only HTTP requests and WebSockets; " +
	"CONNECT, NTLM and Negotiate, other upgrades, request lines above 16 KiB and other protocols need a port without routes")

// RouteWebSocket takes what Serve has given back, where no request may bypass the port's routes. If that is a
// WebSocket handshake, it calls route, which may answer the request or Filter it. It returns the connection to
// relay, and the bytes that the pod gets first.
//
// Otherwise, and if route has answered, it returns the status that the client has got, and has closed the connection.
func RouteWebSocket(c UpgradeClient, unread []byte, route func(*Request)) (conn *UpgradeConn, request []byte, status int) {
	client := &http1Client{conn: c, in: input{from: c}}
	head := webSocketHead(unread)
	if head == nil {
		client.refuse(nil, errUnroutable)
		return nil, nil, errUnroutable.Status
	}
	r := newRequest(handshakeClient{c}, Part{Head: head, End: true}, -1)
	defer r.end(nil)
	if route(r); r.begun {
		client.linger()
		return nil, nil, r.written.status
	}
	return &UpgradeConn{client: c, filters: r.filters}, []byte(r.outgoing.v1.Raw), 0
}

// IsWebSocket says whether what Serve has given back is a handshake that needs no further request on its connection, as NTLM does.
func IsWebSocket(unread []byte) bool {
	h := webSocketHead(unread)
	return h != nil && !h.logsInConnection()
}

// webSocketHead returns nil unless unread is a handshake and nothing more: a client must wait for the response
// (RFC 6455, section 4.1).
func webSocketHead(unread []byte) *Head {
	if classify(unread) != HTTP1 || http1.HeadLen(unread, 0) != len(unread) {
		return nil
	}
	h, err := http1.ParseRequest(string(unread))
	if err != nil || h.Method != http.MethodGet || h.Length != 0 {
		return nil
	}
	if to := slices.Collect(h.Values("upgrade")); len(to) != 1 || !strings.EqualFold(to[0], "websocket") {
		return nil
	}
	return headOf(h)
}

// handshakeClient has sent its whole request, and gets a response of our own.
type handshakeClient struct{ conn io.Writer }

func (handshakeClient) read() (Part, error) { return Part{}, io.EOF }

func (c handshakeClient) write(p Part) error {
	_, err := writeHTTP1(c.conn, p, "close")
	return err
}

// UpgradeConn is the connection of a client whose handshake has been routed. It applies the filters to the response.
// Unless the pod switches protocols, the connection ends with that response: a further request on it would
// reach the same pod whatever the routes say.
//
// One goroutine may read while another writes.
type UpgradeConn struct {
	client  UpgradeClient
	filters filterChain
	editor  ResponseEditor // nil is none
	status  atomic.Int32   // of the final response; set before the client has it
	ended   atomic.Bool    // the sending side is closed
	expired atomic.Bool    // the response is Expire's

	writing sync.Mutex // guards what follows
	head    []byte     // what has come of a response's head
	body    http1.Body
}

var errNotSwitched = errors.New("the client has sent more, and the pod has not accepted its WebSocket")

// Expire answers with e unless a response has begun. It returns false if the handshake is already over.
func (c *UpgradeConn) Expire(e *Error) bool {
	c.writing.Lock()
	defer c.writing.Unlock()
	if !c.status.CompareAndSwap(0, int32(e.Status)) { //nolint:gosec // three digits
		return c.Status() != http.StatusSwitchingProtocols && !c.ended.Load()
	}
	c.expired.Store(true)
	_, _ = writeHTTP1(c.client, e.http1(http.MethodGet), "close") // the client may have gone
	return true
}

// Status is that of the response; 0 if there is none yet.
func (c *UpgradeConn) Status() int { return int(c.status.Load()) }

// Read implements io.Reader.
func (c *UpgradeConn) Read(p []byte) (int, error) {
	n, err := c.client.Read(p)
	if n > 0 && c.Status() != http.StatusSwitchingProtocols {
		return 0, errNotSwitched
	}
	return n, err
}

// Write takes the pod's bytes.
func (c *UpgradeConn) Write(p []byte) (n int, err error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	rest := p
	for err == nil && len(rest) > 0 && c.Status() == 0 {
		rest, err = c.writeHead(rest)
	}
	switch {
	case err != nil || c.Status() == 0 || c.expired.Load():
	case c.Status() != http.StatusSwitchingProtocols:
		err = c.writeBody(rest)
	case len(rest) > 0:
		_, err = c.client.Write(rest)
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// writeHead collects a head, passes it on once it is whole, and returns what is behind it.
func (c *UpgradeConn) writeHead(p []byte) (rest []byte, err error) {
	scanned := len(c.head)
	c.head = append(c.head, p...)
	n := http1.HeadLen(c.head, scanned)
	if cmp.Or(n, len(c.head)) > maxResponseHead {
		return nil, MalformedError("its header exceeds 1 MiB")
	}
	if n == 0 {
		return nil, nil
	}
	h, err := http1.ParseResponse(string(c.head[:n]), http.MethodGet)
	if err != nil {
		return nil, MalformedError(err.Error())
	}
	rest, c.head = c.head[n:], nil
	out := []byte(h.Raw)
	switch filtered := c.filters.response(headOf(h)).editedBy(c.editor).v1; {
	case h.Status == http.StatusSwitchingProtocols:
		out = []byte(filtered.Raw)
	case h.Status >= 200:
		out, c.body = filtered.AppendTo(nil, "close"), http1.NewBody(h.Length)
	default:
		_, err = c.client.Write(out)
		return rest, err
	}
	c.status.Store(int32(h.Status)) //nolint:gosec // three digits
	_, err = c.client.Write(out)
	return rest, err
}

// writeBody passes on the body of a refusal, and drops what is behind it.
func (c *UpgradeConn) writeBody(p []byte) error {
	n, err := c.body.Scan(p)
	if err == nil && n > 0 {
		_, err = c.client.Write(p[:n])
	}
	if err == nil && c.body.Done() {
		_ = c.CloseWrite() // Read tells of a connection that has ended
	}
	return err
}

// CloseWrite closes the sending side of the client's connection.
func (c *UpgradeConn) CloseWrite() error {
	if c.ended.Swap(true) {
		return nil
	}
	return c.client.CloseWrite()
}

// SetLinger is the client's connection's, except that no reset may discard Expire's response.
func (c *UpgradeConn) SetLinger(seconds int) error {
	if c.expired.Load() {
		return nil
	}
	return c.client.SetLinger(seconds)
}

// Close closes the client's connection.
func (c *UpgradeConn) Close() error { return c.client.Close() }
