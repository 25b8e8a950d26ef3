package httpproxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

const (
	// watchAfter is how long a request waits for its response before a goroutine looks out for the client's
	// departure. Most are answered sooner, and save that goroutine.
	watchAfter = 50 * time.Millisecond
	// lingerTime is how long a client's input is read and dropped before its connection is closed. Closing with
	// unread input is a reset, which can destroy the response.
	lingerTime = 2 * time.Second
)

// longAgo is a deadline that interrupts a read.
var longAgo = time.Unix(1, 0)

// http1Client is the connection of an HTTP/1 client.
type http1Client struct {
	server *Server
	gate   Gate
	conn   ClientConn
	in     input
	idle   atomic.Bool // it waits for the first byte of a request

	// Of the request under way.
	request *Request
	current atomic.Pointer[Request] // the same, for others
	body    http1.Body
	closing bool // the response has said so

	watch    *time.Timer
	armed    bool
	watching sync.WaitGroup
	next     []byte // the byte that the watcher has read, if any
}

// Shutdown implements stopper.
func (c *http1Client) Shutdown() {
	if c.idle.Swap(false) {
		_ = c.conn.SetReadDeadline(longAgo)
	}
}

func (c *http1Client) serve(ctx context.Context, handle func(*Request)) (unread []byte) {
	defer context.AfterFunc(ctx, func() {
		if r := c.current.Load(); r != nil {
			r.cancel(errClientGone)
		}
	})()
	for {
		head, unread, err := c.readHead()
		if unread != nil {
			return unread
		}
		var first Part
		if err == nil {
			c.body = http1.NewBody(head.v1.Length)
			first, err = c.in.buffered(&c.body)
		}
		if err != nil {
			c.refuse(head, err)
			return nil
		}
		if first.Head = head; len(first.Data) == 0 {
			first.Data = nil
			c.in.release() // thousands of requests may wait
		}
		r := newRequest(c, first, -1)
		r.Admission = pass(c.gate)
		if c.current.Store(r); ctx.Err() != nil {
			r.cancel(errClientGone)
		}
		if !c.serveRequest(r, handle) {
			return nil
		}
	}
}

// readHead waits for the next request. It returns unread instead where the rest is to be carried as it is.
func (c *http1Client) readHead() (head *Head, unread []byte, err error) {
	defer panics.Recover(panics.HTTP1, &err)
	if err := c.awaitRequest(); err != nil {
		return nil, nil, err
	}
	if http1.HeadLen(c.in.unread[emptyLines(c.in.unread):], 0) == 0 {
		_ = c.conn.SetReadDeadline(time.Now().Add(c.server.HeaderTimeout))
		defer func() { _ = c.conn.SetReadDeadline(time.Time{}) }()
	}
	p := classify(c.in.unread)
	for ; p == undecided; p = classify(c.in.unread) {
		if err := c.in.fill(); err != nil {
			return nil, nil, c.headError(err)
		}
	}
	if p != HTTP1 {
		return nil, slices.Clone(c.in.unread), nil
	}
	c.in.take(emptyLines(c.in.unread))
	raw, err := c.in.head(c.server.MaxHeader)
	if err != nil {
		return nil, nil, c.headError(err)
	}
	if head, err = new(headSlot).parseHTTP1(raw, ""); err != nil {
		return nil, nil, err
	}
	if head.needsOwnConnection() {
		return nil, append([]byte(raw), c.in.unread...), nil
	}
	return head, nil, nil
}

// awaitRequest waits without a deadline for more than the empty line that some clients send behind a body.
func (c *http1Client) awaitRequest() error {
	for len(bytes.TrimSuffix(c.in.unread, []byte("\r"))) == emptyLines(c.in.unread) {
		c.in.take(emptyLines(c.in.unread))
		if c.idle.Store(true); c.server.stopped.Load() {
			return io.EOF
		}
		err := c.in.fill()
		if stopped := !c.idle.Swap(false); stopped {
			return io.EOF
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *http1Client) headError(err error) error {
	switch {
	case errors.Is(err, errHeadTooLarge):
		return headerTooLarge(c.server.MaxHeader)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return &Error{Status: http.StatusRequestTimeout, Type: requestError, Detail: fmt.Sprintf("the request's header has not ended within %s", c.server.HeaderTimeout)}
	}
	return err
}

// clientError is the response that a failed read deserves; nil is a client that has gone.
func clientError(err error) *Error {
	if framing, ok := errors.AsType[http1.FramingError](err); ok {
		return refusal(framing)
	}
	e, _ := errors.AsType[*Error](err)
	return e
}

// refuse ends the connection for what is no request. head may be nil.
func (c *http1Client) refuse(head *Head, err error) {
	e := clientError(err)
	if e == nil {
		_ = c.conn.Close()
		return
	}
	method := http.MethodGet
	if head != nil {
		method = head.Method
	}
	_, _ = writeHTTP1(c.conn, e.http1(method), "close") // the client may have gone
	c.linger()
}

// serveRequest returns whether the connection goes on. If not, it has been closed.
func (c *http1Client) serveRequest(r *Request, handle func(*Request)) (goesOn bool) {
	c.request, c.closing = r, false
	if c.body.Done() {
		c.armWatch()
	}
	r.serve(handle)
	c.stopReaders()
	c.request = nil
	c.current.Store(nil)
	switch more := !c.body.Done() || len(c.in.unread) > 0; {
	case !r.responded:
		_ = c.conn.SetLinger(0)
		_ = c.conn.Close()
	case !c.closing && c.body.Done():
		return true
	case more || r.Head.v1.Persistent:
		c.linger()
	default:
		c.in.release()
		_ = c.conn.Close()
	}
	return false
}

// stopReaders makes the caller the connection's only reader again.
func (c *http1Client) stopReaders() {
	uploading := !c.request.uploaded()
	if uploading {
		_ = c.conn.SetReadDeadline(longAgo)
	}
	c.request.uploads.Wait()
	watched := c.armed && !c.watch.Stop()
	if watched {
		_ = c.conn.SetReadDeadline(longAgo)
	} else if c.armed {
		c.watching.Done()
	}
	c.watching.Wait()
	if uploading || watched {
		_ = c.conn.SetReadDeadline(time.Time{})
	}
	if len(c.next) > 0 {
		c.in.unread = c.next
	}
	c.armed, c.next = false, nil
}

// armWatch is called at the end of the request. A client that has sent the next one has not left this one.
func (c *http1Client) armWatch() {
	if len(c.in.unread) > emptyLines(c.in.unread) {
		return
	}
	c.in.take(len(c.in.unread))
	c.armed = true
	c.watching.Add(1)
	if c.watch == nil {
		c.watch = time.AfterFunc(watchAfter, c.watchClient)
	} else {
		c.watch.Reset(watchAfter)
	}
}

// watchClient waits for the client's next byte, or its end. It leaves the buffer alone: the request's last
// bytes may still be on their way out of it.
func (c *http1Client) watchClient() {
	defer c.watching.Done()
	next := make([]byte, 1)
	err := error(syscall.EAGAIN)
	for errors.Is(err, syscall.EAGAIN) {
		if err = c.conn.Await(); err == nil {
			_, err = c.conn.Take(next)
		}
	}
	switch {
	case err == nil:
		c.next = next
	case errors.Is(err, io.EOF):
		c.request.halfClose()
		late := time.AfterFunc(halfClosedTimeout, c.request.giveUpUnanswered)
		context.AfterFunc(c.request.ctx, func() { late.Stop() })
	case !errors.Is(err, os.ErrDeadlineExceeded):
		c.request.cancel(errClientGone)
	}
}

func (c *http1Client) linger() {
	_ = c.conn.CloseWrite()
	_ = c.conn.SetReadDeadline(time.Now().Add(lingerTime))
	for c.in.take(len(c.in.unread)); c.in.fill() == nil; {
		c.in.take(len(c.in.unread))
	}
	c.in.release()
	_ = c.conn.Close()
}

// read implements client.
func (c *http1Client) read() (Part, error) {
	p, err := c.in.body(&c.body)
	if errors.Is(err, io.EOF) {
		err = badRequest("the client closed its connection before the end of the request's body")
	} else if e := clientError(err); e != nil {
		err = e
	}
	if p.End {
		c.armWatch()
	}
	return p, err
}

// write implements client.
func (c *http1Client) write(p Part) error {
	var connection string
	if p.Head != nil && !p.Head.informational() {
		connection = c.connectionOption(p.Head)
	}
	_, err := writeHTTP1(c.conn, p, connection)
	if p.End && c.closing && !c.request.uploaded() {
		_ = c.conn.CloseWrite() // the client may wait for that, and send no more
	}
	return err
}

// connectionOption decides whether the connection goes on after a response, and returns what says so.
func (c *http1Client) connectionOption(response *Head) string {
	request := c.request.Head
	// After an error the client may leave out the rest of its body, and nobody could tell where the next
	// request begins.
	abandoned := response.Status >= 300 && !c.request.uploaded() && (!response.v1.Persistent || request.Get("expect") != "" || !c.request.hasTry())
	if abandoned {
		_ = c.conn.SetReadDeadline(time.Now().Add(lingerTime))
	}
	c.closing = abandoned || !request.v1.Persistent || c.server.Leaving() || c.request.last || c.request.ctx.Err() != nil ||
		response.v1.Length == http1.UntilClose || !response.v1.Persistent && (response.v1.Version10 || !c.request.uploaded())
	switch {
	case c.closing:
		return "close"
	case request.v1.Version10 || response.v1.Version10:
		return "keep-alive"
	}
	return ""
}
