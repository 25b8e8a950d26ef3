// Package h2 is an HTTP/2 connection for a proxy, in either role: streams of header lists and data,
// with flow control (RFC 9113).
//
// Frames and HPACK are x/net/http2's. What the fields mean is left to the caller. Unlike net/http it
// builds no request objects and hands no frame from goroutine to goroutine.
//
// A Conn may be used from any goroutine. One goroutine may read a Stream while another writes to it.
//
// Invariants:
//  1. The goroutine that reads the connection never waits for a stream or for a write.
//  2. A peer gets new window only for data that has been passed on, or dropped.
//  3. A stream counts against MaxStreams until its owner closes it, whatever the peer resets.
//  4. A peer that does not read costs at most maxQueue bytes, and then its connection.
//  5. Data's memory is reused only after the stream's reader has asked for more, or has freed it.
package h2

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"math"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/causeway-mesh/causeway/gateway/process/batch"
)

const (
	// maxFrame and firstWindow are the protocol's defaults. We send and accept no larger frame.
	maxFrame    = 16 << 10
	firstWindow = 1<<16 - 1
	// assumedStreams is how many streams a server is believed to take until its SETTINGS have come.
	assumedStreams = 100
	// Writers wait while more than fullQueue bytes are queued. Only replies to the peer go beyond it.
	fullQueue = 128 << 10
	maxQueue  = 4 << 20
	// maxResets bounds the streams of a shared connection that we have reset, together with the open ones, all of
	// which we may yet. Servers end a connection with more; Netty's limit is 200 in 30 s.
	maxResets = 180
	// closeWait is how long the peer has to read our last frames.
	closeWait = 2 * time.Second
)

var (
	// ErrUnprocessed means that the server has not looked at the request and will not (RFC 9113, section 8.7).
	ErrUnprocessed = errors.New("the pod has not processed the request")
	// ErrClosed means that our side has ended the stream or the connection.
	ErrClosed = errors.New("closed by the gateway")

	errFlooded = errors.New("the peer sends frames faster than it reads the replies")
)

// Transport is the connection below. If it has the method Buffered() int, a header block that has arrived needs no timer.
type Transport interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// Config bounds what the peer may send.
type Config struct {
	// MaxStreams bounds the open streams, in either role.
	MaxStreams int
	// MaxHeader bounds a header list, in bytes as RFC 9113 counts them.
	MaxHeader uint32
	// HeaderTimeout bounds the time from a header block's first frame to its end; 0 is no bound.
	HeaderTimeout time.Duration
	// StreamWindow and ConnWindow bound the data that has come and not been passed on.
	StreamWindow, ConnWindow int32
	// Memory bounds that for all connections together.
	Memory *Memory
	// Shared says that the streams are different clients'. When memory is short such a connection is still
	// read, and its owner calls ShedStalled.
	Shared bool
	// OnStream makes the connection a server's. It gets each new stream, and must not block.
	OnStream func(*Stream)
	// TurnAway says whether a server refuses its next stream unread; nil never does. It must not block.
	TurnAway func() bool
}

// Conn is one HTTP/2 connection.
type Conn struct {
	cfg       Config
	transport Transport
	limits    limits

	mu       sync.Mutex
	writable sync.Cond // a window or the queue has room, or a stream has ended
	err      error     // why the connection has ended
	streams  map[uint32]*Stream
	open     int    // streams that their owners have not closed, with an ID or not yet
	lastID   uint32 // the highest one so far
	// abandoned is the highest stream that we have reset while the peer could send. Up to it, late DATA is no error.
	abandoned uint32
	shutdown  shutdown
	peer      peerSettings
	in        inflow
	sendable  int64 // the peer's window for the connection
	sentData  int64
	resets    int // that we have sent
	liveness  liveness
	out       output

	turnedAway turnedAway
}

// shutdown is how far the connection has come towards its graceful end.
type shutdown uint8

const (
	running   shutdown = iota
	announced          // the client has been told, and may have streams on their way
	draining           // there will be no new streams
)

type peerSettings struct {
	heard                 bool
	maxStreams, maxHeader uint32
	streamWindow          int64
}

// output is the frames that wait to be written.
type output struct {
	framer   *http2.Framer // writes to queue
	encoder  *hpack.Encoder
	block    bytes.Buffer // the encoder's
	queue    queue
	flushing bool   // a goroutine writes the queue
	flush    func() // is Conn.flush: to make the method value anew would allocate
}

// queue holds memory only while there is something to write.
type queue struct{ buf *bytes.Buffer }

var queues = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func (q *queue) Write(p []byte) (int, error) {
	if q.buf == nil {
		q.buf = queues.Get().(*bytes.Buffer) //nolint:errcheck // the pool has nothing else
	}
	return q.buf.Write(p)
}

func (q *queue) len() int {
	if q.buf == nil {
		return 0
	}
	return q.buf.Len()
}

// New sends the preface. The caller calls Run.
func New(t Transport, cfg Config) *Conn {
	c := &Conn{cfg: cfg, transport: t, streams: map[uint32]*Stream{}, sendable: firstWindow,
		peer: peerSettings{maxStreams: assumedStreams, maxHeader: math.MaxUint32, streamWindow: firstWindow}}
	c.writable.L = &c.mu
	c.in.window = int64(cfg.ConnWindow)
	c.out.flush = c.flush
	c.out.framer = http2.NewFramer(&c.out.queue, nil)
	c.out.encoder = hpack.NewEncoder(&c.out.block)

	c.mu.Lock()
	defer c.mu.Unlock()
	role := http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: uint32(cfg.MaxStreams)} //nolint:gosec // small
	if !c.isServer() {
		_, _ = io.WriteString(&c.out.queue, http2.ClientPreface)
		role = http2.Setting{ID: http2.SettingEnablePush}
	}
	c.queued(c.out.framer.WriteSettings(role, http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: cfg.MaxHeader},
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(cfg.StreamWindow)})) //nolint:gosec // positive
	c.queued(c.out.framer.WriteWindowUpdate(0, uint32(cfg.ConnWindow-firstWindow))) //nolint:gosec // positive
	return c
}

func (c *Conn) isServer() bool { return c.cfg.OnStream != nil }

// Available says whether NewStream would succeed.
func (c *Conn) Available() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.available()
}

// available is false, too, where other clients' stalled uploads have used up the peer's window.
func (c *Conn) available() bool {
	return c.err == nil && c.shutdown == running && c.lastID < math.MaxInt32/2 &&
		int64(c.open) < min(int64(c.peer.maxStreams), int64(c.cfg.MaxStreams)) &&
		(!c.cfg.Shared || (c.sendable > 0 || c.open == 0) && c.open+c.resets < maxResets)
}

// NewStream reserves a client's stream, which begins with its first Write. It returns nil if the connection
// takes no more.
func (c *Conn) NewStream() *Stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.available() {
		return nil
	}
	return c.newStream()
}

// Shutdown asks a client to open no more streams, and ends the connection after the last one. The PING
// finds out when the streams that were on their way have all come.
func (c *Conn) Shutdown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shutdown == running && c.err == nil {
		c.shutdown = announced
		c.queued(c.out.framer.WriteGoAway(math.MaxInt32, http2.ErrCodeNo, nil))
		c.queued(c.out.framer.WritePing(false, [8]byte{}))
		time.AfterFunc(closeWait, func() { // a client that is not reading never answers
			c.mu.Lock()
			defer c.mu.Unlock()
			c.drain()
		})
	}
}

// drain names the last stream that is served. The caller holds the lock, as for all that follows.
func (c *Conn) drain() {
	if c.shutdown == announced && c.err == nil {
		c.shutdown = draining
		c.refuseOldest(len(c.turnedAway.ids))
		c.queued(c.out.framer.WriteGoAway(c.lastID, http2.ErrCodeNo, nil))
		c.endIfDrained()
	}
}

func (c *Conn) endIfDrained() {
	if c.shutdown == draining && c.open == 0 {
		c.end(ErrClosed)
	}
}

// end fails all streams. The transport is closed when the peer has had time to read what is queued.
func (c *Conn) end(cause error) {
	if c.err != nil {
		return
	}
	c.err = cause
	for _, s := range c.streams {
		s.fail(cause)
	}
	c.writable.Broadcast()
	c.flushSoon()
}

// queued follows each frame that is written to the queue.
func (c *Conn) queued(err error) {
	if c.out.queue.len() > maxQueue {
		c.out.queue, err = queue{}, errFlooded
		go c.transport.Close() //nolint:errcheck // Run reports the cause
	}
	if err != nil {
		c.end(err)
	}
	c.flushSoon()
}

func (c *Conn) flushSoon() {
	if !c.out.flushing {
		c.out.flushing = true
		batch.GoLast(c.out.flush) // other streams add their frames first
	}
}

// flush writes until the queue is empty.
func (c *Conn) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for buf := c.out.queue.buf; buf != nil; buf = c.out.queue.buf {
		c.out.queue.buf = nil
		c.writable.Broadcast()
		c.mu.Unlock()
		_, err := c.transport.Write(buf.Bytes())
		if buf.Reset(); buf.Cap() <= 4*fullQueue {
			queues.Put(buf)
		}
		c.mu.Lock()
		if err != nil {
			break // the reader ends the streams, after the frames that have come
		}
	}
	if c.out.flushing = c.err != nil; c.out.flushing { // which stays so: nothing more is written
		go c.hangUp()
	}
}

func (c *Conn) hangUp() {
	_ = c.transport.CloseWrite()
	time.AfterFunc(closeWait, func() { _ = c.transport.Close() })
}

// Close ends the connection at once.
func (c *Conn) Close() error {
	c.mu.Lock()
	c.out.flushing = true // nothing more is written
	c.end(ErrClosed)
	c.mu.Unlock()
	return c.transport.Close()
}

// Run reads frames until the connection has ended, and returns why. A server's transport begins behind
// the client's preface.
func (c *Conn) Run() error {
	err := c.read()
	c.mu.Lock()
	var code http2.ConnectionError
	polite := errors.As(err, &code)
	if polite && c.err == nil {
		var last uint32
		if c.isServer() {
			last = c.lastID
		}
		c.queued(c.out.framer.WriteGoAway(last, http2.ErrCode(code), nil))
	}
	c.end(cmp.Or(err, ErrClosed))
	err = c.err
	c.mu.Unlock()
	if polite { // closing with unread input would reset the connection, and GOAWAY might be lost
		late := time.AfterFunc(closeWait, func() { _ = c.transport.Close() })
		_, _ = io.Copy(io.Discard, c.transport)
		late.Stop()
	}
	_ = c.transport.Close()
	return err
}

func (c *Conn) newStream() *Stream {
	s := &Stream{c: c}
	s.readable.L = &c.mu
	s.in.heads = s.in.firstHead[:0]
	s.in.flow.window = int64(c.cfg.StreamWindow)
	c.open++
	return s
}

const (
	// A peer with open streams that has been silent for probeAfter is probed. It has probeTimeout to answer,
	// which is the default of gRPC's keepalive.
	probeAfter, probeTimeout = 5 * time.Second, 20 * time.Second
)

var errSilent = errors.New("the pod does not answer any more: it hangs, or its node is gone")

// Probe ends a connection whose peer has stopped reading it. It is to be called about once a second.
//
// We answer clients' PINGs ourselves, so their keepalive cannot find such a peer. The probe is an empty SETTINGS
// frame: a peer must acknowledge that too, and gRPC servers, which limit PINGs, do not count it.
func (c *Conn) Probe() {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := &c.liveness
	switch silence := time.Since(l.silentSince); {
	case l.heard || len(c.streams) == 0 || c.err != nil || l.silentSince.IsZero():
		*l = liveness{silentSince: time.Now()}
	case !l.asked && silence >= probeAfter:
		*l = liveness{silentSince: time.Now(), asked: true}
		c.queued(c.out.framer.WriteSettings())
	case l.asked && silence >= probeTimeout:
		c.end(errSilent)
		go c.transport.Close() //nolint:errcheck // Run reports the cause
	}
}

// liveness is what Probe remembers.
type liveness struct {
	heard       bool // a frame has come since the last call
	silentSince time.Time
	asked       bool
}
