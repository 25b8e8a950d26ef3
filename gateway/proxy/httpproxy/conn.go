package httpproxy

import (
	"errors"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/http2"

	"github.com/causeway-mesh/causeway/gateway/process/stopwatch"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// maxResponseHead bounds the head of a response.
const maxResponseHead = 1 << 20

var (
	// dedicatedHTTP2 is for a connection that may cross regions: a response's window is what may be on its way
	// within a round trip.
	dedicatedHTTP2 = h2.Config{MaxStreams: maxStreams, MaxHeader: maxResponseHead, Memory: &Memory, StreamWindow: 1 << 20, ConnWindow: 32 << 20}
	// pooledHTTP2 is for a connection within the cluster. All streams together cannot use up its window, so
	// that a client that does not read stalls no other.
	pooledHTTP2 = h2.Config{MaxStreams: maxStreams, MaxHeader: maxResponseHead, Memory: &Memory, StreamWindow: 64 << 10, ConnWindow: 64 << 20, Shared: true}
)

// Conn is a connection to a pod. It carries one exchange at a time in HTTP/1, and many in HTTP/2.
type Conn struct {
	transport Transport
	socket    *socket.Conn // under the transport of a pooled connection to a pod, else nil
	closed    func()
	h2        *h2.Conn // nil in HTTP/1
	in        input    // HTTP/1's; the open exchange reads it

	mu        sync.Mutex
	exchanges int
	used      bool // it has carried an exchange
	idleSince time.Time
	retired   bool // it takes no more exchanges
	ended     bool
}

// NewConn speaks HTTP/1 or HTTP/2 on t, for one client. closed is called once, when the connection has ended.
func NewConn(t Transport, useHTTP2 bool, closed func()) *Conn {
	return newConn(t, useHTTP2, dedicatedHTTP2, closed)
}

func newConn(t Transport, useHTTP2 bool, cfg h2.Config, closed func()) *Conn {
	c := &Conn{transport: t, closed: closed, in: input{from: t}, idleSince: time.Now()}
	if useHTTP2 {
		c.h2 = h2.New(&buffered{t, input{from: t}}, cfg)
		go func() {
			_ = c.h2.Run() // each exchange learns of the end by itself
			c.Close()
		}()
	}
	return c
}

// Open begins an exchange. It returns nil if the connection takes none, for now or for good.
func (c *Conn) Open() Exchange {
	c.mu.Lock()
	if c.retired || c.h2 == nil && c.exchanges > 0 {
		c.mu.Unlock()
		return nil
	}
	c.exchanges++
	reused := c.used
	c.used = true
	c.mu.Unlock()
	if c.h2 != nil {
		if s := c.h2.NewStream(); s != nil {
			return &http2Exchange{conn: c, stream: s}
		}
		c.release()
		return nil
	}
	if reused && !c.quiet() {
		c.Close()
		c.release()
		return nil
	}
	return &http1Exchange{conn: c, reused: reused}
}

// quiet says whether an HTTP/1 pod has neither closed the connection nor sent what nobody has asked for.
func (c *Conn) quiet() bool {
	var one [1]byte
	_, err := c.transport.Take(one[:])
	return errors.Is(err, syscall.EAGAIN)
}

func (c *Conn) release() {
	c.mu.Lock()
	c.exchanges--
	c.idleSince = stopwatch.Start()
	last := c.retired && c.exchanges == 0
	c.mu.Unlock()
	if last {
		c.Close()
	}
}

// Usable says whether the connection takes another exchange; in HTTP/1, once the open one has ended.
func (c *Conn) Usable() bool {
	c.mu.Lock()
	retired := c.retired
	c.mu.Unlock()
	return !retired && (c.h2 == nil || c.h2.Available())
}

// Busy says whether an exchange is open.
func (c *Conn) Busy() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.exchanges > 0
}

// Idle is how long the connection has been without an exchange.
func (c *Conn) Idle() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.exchanges > 0 {
		return 0
	}
	return time.Since(c.idleSince)
}

// Retire closes the connection as soon as no exchange is open.
func (c *Conn) Retire() {
	c.mu.Lock()
	c.retired = true
	idle := c.exchanges == 0
	c.mu.Unlock()
	if idle {
		c.Close()
	}
}

// Close ends the connection, and the exchanges on it.
func (c *Conn) Close() {
	c.mu.Lock()
	first := !c.ended
	c.ended, c.retired = true, true
	c.mu.Unlock()
	if !first {
		return
	}
	if c.h2 != nil {
		_ = c.h2.Close()
	} else {
		_ = c.transport.Close()
	}
	c.closed()
}

func (c *Conn) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended
}

// http2Exchange is a stream on a Conn.
type http2Exchange struct {
	conn   *Conn
	stream *h2.Stream
	head   Head // the latest of the response
}

func (x *http2Exchange) Write(p Part) error { return x.stream.Write(p.http2()) }

func (x *http2Exchange) Read() (Part, error) {
	in, err := x.stream.Read()
	p := Part{Data: in.Data, Trailer: in.Trailer, End: in.End}
	_, notHTTP2 := errors.AsType[http2.ConnectionError](err)
	switch {
	case notHTTP2:
		err = MalformedError("it breaks the rules of HTTP/2, which the client speaks (" + err.Error() + ")")
	case errors.Is(err, h2.ErrHeaderTooLarge):
		err = MalformedError("its header exceeds 1 MiB")
	case in.Head != nil:
		if err = x.head.setResponse(in.Head); err == nil {
			p.Head = &x.head
		}
	}
	return p, podError(err)
}

func (x *http2Exchange) CloseWrite() {}

func (x *http2Exchange) Abort() { x.stream.Close(http2.ErrCodeCancel) }

func (x *http2Exchange) Close(Result) {
	x.Abort()
	x.stream.FreeData()
	x.conn.release()
}
