package httpproxy

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// ErrUnstampable ends a connection whose bytes could hide a forged caller header.
var ErrUnstampable = errors.New("the connection could hide a forged caller header")

// maxStampedHead bounds a head on a StampedConn or an UnstampedConn.
const maxStampedHead = 128 << 10

// StampedConn is Stamp for a client's own connection to a pod: it finds the HTTP/1 requests in what is
// written to it. Bytes pass unread only after the pod has answered the first request by switching to
// WebSocket. One goroutine may write while another reads.
type StampedConn struct {
	pod     *socket.Conn
	cluster federation.ClusterName
	caller  func() access.Caller
	refused func(error)

	// The writer's.
	head []byte // of the next request, so far
	body http1.Redactor

	// The reader's.
	response []byte // the first head, so far
	answered bool

	// switched is set before the client can have seen the pod's 101.
	switched atomic.Bool
}

// NewStampedConn takes over a connection to a pod. caller is asked for each request. refused is called
// before Write returns an ErrUnstampable.
func NewStampedConn(pod *socket.Conn, cluster federation.ClusterName, caller func() access.Caller, refused func(error)) *StampedConn {
	return &StampedConn{pod: pod, cluster: cluster, caller: caller, refused: refused}
}

// Write implements io.Writer.
func (c *StampedConn) Write(p []byte) (int, error) {
	if c.switched.Load() {
		if len(c.head) > 0 { // what the client has sent before the pod's answer
			if _, err := c.pod.Write(c.head); err != nil {
				return 0, err
			}
			c.head = nil
		}
		return c.pod.Write(p)
	}
	return c.stamp(c.pod, p)
}

// stamp passes the next bytes of the client's requests on to a pod.
func (c *StampedConn) stamp(pod io.Writer, p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		scan := c.body.Scan
		if c.body.Done() {
			scan = c.scanHead
		}
		out, n, err := scan(rest)
		if err != nil {
			err = fmt.Errorf("%w: %w", ErrUnstampable, err)
			c.refused(err)
			return 0, err
		}
		if rest = rest[n:]; len(out) > 0 {
			if _, err := pod.Write(out); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

// scanHead takes n bytes of a request's head, and returns all of it, stamped, once it has ended.
func (c *StampedConn) scanHead(p []byte) (out []byte, n int, err error) {
	p = p[:min(len(p), 1<<10)] // what lies behind the head is copied in vain
	before := len(c.head)
	c.head = append(c.head, p...)
	skip := emptyLines(c.head)
	end := http1.HeadLen(c.head[skip:], max(before-skip, 0))
	switch protocol := classify(c.head); {
	case protocol == HTTP2, protocol == Opaque:
		return nil, 0, errors.New("with callerHeader it may carry only HTTP/1 and WebSocket, and the client sent HTTP/2, CONNECT or no HTTP")
	case end > maxStampedHead, end == 0 && len(c.head) > maxStampedHead:
		return nil, 0, errHeadTooLarge
	case end == 0:
		return nil, len(p), nil
	}
	head, err := http1.ParseRequest(string(c.head[skip : skip+end]))
	if err != nil {
		return nil, 0, err
	}
	if !upgradesToWebSocket(head) { // in another protocol the pod could take a body for requests
		head = head.Without(func(name string) bool { return strings.EqualFold(name, "upgrade") })
	}
	c.head, c.body = nil, http1.NewRedactor(head.Length, isCallerHeader)
	return []byte(stampHTTP1(head, callerValue(c.cluster, c.caller())).Raw), skip + end - before, nil
}

func upgradesToWebSocket(h *http1.Head) bool {
	to := slices.Collect(h.Values("upgrade"))
	return len(to) == 1 && strings.EqualFold(to[0], "websocket")
}

// Read implements io.Reader. It changes nothing of the pod's bytes.
func (c *StampedConn) Read(p []byte) (int, error) {
	n, err := c.pod.Read(p)
	if c.answered {
		return n, err
	}
	scanned := len(c.response)
	c.response = append(c.response, p[:n]...)
	if end := http1.HeadLen(c.response, scanned); end > 0 {
		h, bad := http1.ParseResponse(string(c.response[:end]), http.MethodGet)
		c.switched.Store(bad == nil && h.Status == http.StatusSwitchingProtocols && upgradesToWebSocket(h))
		c.answered = true
	}
	if c.answered = c.answered || len(c.response) > maxStampedHead; c.answered {
		c.response = nil
	}
	return n, err
}

// CloseWrite passes on that the client has closed its sending side.
func (c *StampedConn) CloseWrite() error { return c.pod.CloseWrite() }

// SetLinger is that of the pod's connection.
func (c *StampedConn) SetLinger(seconds int) error { return c.pod.SetLinger(seconds) }

// Close implements io.Closer.
func (c *StampedConn) Close() error { return c.pod.Close() }
