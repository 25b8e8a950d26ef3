package h2

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// Fields is a header list, pseudo-header fields first.
type Fields []hpack.HeaderField

// Get returns the first value of a field, or "". Names are lower case.
func (f Fields) Get(name string) string {
	for i := range f {
		if f[i].Name == name {
			return f[i].Value
		}
	}
	return ""
}

// Part is the next piece of a message. Any of its members may be missing; a Trailer implies End.
type Part struct {
	Head    Fields
	Data    []byte
	Trailer Fields
	End     bool
}

// Stream is one request and its response.
type Stream struct {
	// Truncated says that the request's header list exceeds MaxHeader, and is incomplete.
	Truncated bool

	// All else is guarded by the connection's lock.
	c        *Conn
	id       uint32 // 0 until a client's first Write
	readable sync.Cond
	in       inbox
	sendable int64 // the peer's window
	sentEnd  bool
	err      error // why nothing more is sent or received
	closed   bool  // by its owner
	onFail   func(error)
}

// inbox is what has come and not been read.
type inbox struct {
	heads   []Fields
	chunks  chunks
	trailer Fields
	begun   bool   // the final head has come
	ended   bool   // END_STREAM has
	lent    int64  // the data that Read has returned last
	loan    *chunk // holds that data until it is freed; only the reader uses it
	flow    inflow
	// stalledAt is when ShedStalled first saw data wait; each Read clears it.
	stalledAt time.Time
	// firstHead holds heads while there is only one, as is usual.
	firstHead [1]Fields
}

func (in *inbox) empty() bool { return len(in.heads) == 0 && in.chunks.empty() }

func (s *Stream) begin(id uint32) {
	s.id, s.sendable = id, s.c.peer.streamWindow
	s.c.streams[id] = s
}

func (s *Stream) received(end bool) {
	s.in.ended = end
	s.readable.Signal()
}

func (s *Stream) streamError(code http2.ErrCode) error {
	return http2.StreamError{StreamID: s.id, Code: code}
}

// fail ends the stream without telling the peer. What has come can still be read.
func (s *Stream) fail(cause error) {
	if s.err != nil {
		return
	}
	s.err = cause
	delete(s.c.streams, s.id)
	s.readable.Signal()
	s.c.writable.Broadcast()
	if s.onFail != nil {
		go s.onFail(cause)
	}
}

// reset is fail, and tells the peer unless the stream is complete and was well-formed.
func (s *Stream) reset(code http2.ErrCode, cause error) {
	if s.err == nil && s.id != 0 && (!s.sentEnd || !s.in.ended || code == http2.ErrCodeProtocol) {
		if !s.in.ended {
			s.c.abandoned = max(s.c.abandoned, s.id)
		}
		s.c.resets++
		s.c.queued(s.c.out.framer.WriteRSTStream(s.id, code))
	}
	s.fail(cause)
}

// OnFail has f called, in a goroutine of its own, if the peer or the connection ends the stream.
func (s *Stream) OnFail(f func(error)) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if s.onFail = f; s.err != nil {
		go f(s.err)
	}
}

// Failed says whether the peer or the connection has ended the stream.
func (s *Stream) Failed() bool {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	return s.err != nil
}

// Read waits for the next part, and returns all that has come, up to one frame of data. The data is valid,
// and counts against the peer's window, until the next call. It must not be called after a part with End.
func (s *Stream) Read() (Part, error) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	in := &s.in
	if s.closed {
		return Part{}, ErrClosed
	}
	s.release(in.lent)
	s.FreeData()
	in.lent, in.stalledAt = 0, time.Time{}
	for in.empty() && !in.ended && s.err == nil {
		s.readable.Wait()
	}
	if s.closed || in.empty() && !in.ended {
		return Part{}, s.err
	}
	var p Part
	if len(in.heads) > 0 {
		p.Head, in.heads = in.heads[0], in.heads[1:]
	}
	if len(in.heads) == 0 && !in.chunks.empty() {
		in.loan = in.chunks.take()
		p.Data, in.lent = slices.Clip(in.loan.data), int64(len(in.loan.data))
	}
	if in.empty() && in.ended {
		p.Trailer, p.End = in.trailer, true
	}
	return p, nil
}

// FreeData lets other streams reuse the memory of the data that Read has returned last. Only the reader may call it,
// and need not. Close does not do so, because the reader may still be passing that data on.
func (s *Stream) FreeData() {
	s.in.loan.free()
	s.in.loan = nil
}

// Write queues a part. It waits for the peer's window.
func (s *Stream) Write(p Part) error {
	c := s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	hasTrailer := len(p.Trailer) > 0
	if p.Head != nil {
		if err := s.writeFields(p.Head, p.End && len(p.Data) == 0 && !hasTrailer); err != nil {
			return err
		}
	}
	if len(p.Data) > 0 || p.End && !s.sentEnd && !hasTrailer {
		if err := s.writeData(p.Data, p.End && !hasTrailer); err != nil {
			return err
		}
	}
	if hasTrailer {
		return s.writeFields(p.Trailer, true)
	}
	return nil
}

// awaitWritable waits for room in the queue and, with needsWindow, in both windows.
func (s *Stream) awaitWritable(needsWindow bool) error {
	c := s.c
	for s.err == nil && c.err == nil && (c.out.queue.len() > fullQueue || needsWindow && min(s.sendable, c.sendable) <= 0) {
		c.writable.Wait()
	}
	if s.id == 0 && (c.err != nil || c.shutdown != running) {
		s.fail(ErrUnprocessed)
	}
	return cmp.Or(s.err, c.err)
}

func (s *Stream) writeFields(fields Fields, end bool) error {
	c := s.c
	if err := s.awaitWritable(false); err != nil {
		return err
	}
	var size uint64
	for _, f := range fields {
		size += uint64(f.Size())
	}
	if !c.isServer() && size > uint64(c.peer.maxHeader) { // a server might end the connection, which others share
		s.reset(http2.ErrCodeCancel, ErrRequestHeaderTooLarge)
		return s.err
	}
	if s.id == 0 {
		c.lastID = (c.lastID + 1) | 1
		s.begin(c.lastID)
	}
	c.out.block.Reset()
	for _, f := range fields {
		_ = c.out.encoder.WriteField(f) // to a buffer
	}
	block := &c.out.block
	first := block.Next(maxFrame)
	c.queued(c.out.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.id, BlockFragment: first, EndStream: end, EndHeaders: block.Len() == 0}))
	for block.Len() > 0 {
		next := block.Next(maxFrame)
		c.queued(c.out.framer.WriteContinuation(s.id, block.Len() == 0, next))
	}
	s.sentEnd = end
	return nil
}

func (s *Stream) writeData(data []byte, end bool) error {
	c := s.c
	for {
		if err := s.awaitWritable(len(data) > 0); err != nil {
			return err
		}
		n := max(min(int64(len(data)), maxFrame, s.sendable, c.sendable), 0)
		s.sendable, c.sendable, c.sentData = s.sendable-n, c.sendable-n, c.sentData+n
		last := n == int64(len(data))
		s.sentEnd = end && last
		c.queued(c.out.framer.WriteData(s.id, s.sentEnd, data[:n]))
		if data = data[n:]; last {
			return nil
		}
	}
}

// Close gives the stream's place back. A stream that is not complete is reset with code. Later calls have
// no effect.
func (s *Stream) Close(code http2.ErrCode) {
	c := s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.closed {
		return
	}
	s.closed, s.onFail = true, nil
	s.reset(code, ErrClosed)
	s.release(s.in.flow.held)
	s.in.heads, s.in.chunks = nil, chunks{}
	c.open--
	c.refuseSooner()
	c.endIfDrained()
}

// RequestHead is the head that Read will return. Only OnStream may call it.
func (s *Stream) RequestHead() Fields { return s.in.heads[0] }
