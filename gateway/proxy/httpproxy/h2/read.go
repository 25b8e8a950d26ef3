package h2

import (
	"errors"
	"math"
	"strings"

	"golang.org/x/net/http2"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

const (
	errProtocol    = http2.ConnectionError(http2.ErrCodeProtocol)
	errFlowControl = http2.ConnectionError(http2.ErrCodeFlowControl)
	errCompression = http2.ConnectionError(http2.ErrCodeCompression)
	// headerTableSize is HPACK's default.
	headerTableSize = 4 << 10
	// maxInformational bounds the 1xx responses that wait to be passed on.
	maxInformational = 16
)

var (
	// ErrHeaderTooLarge ends a stream whose response head or trailers exceed MaxHeader.
	ErrHeaderTooLarge = errors.New("the header section is too large")
	// ErrRequestHeaderTooLarge ends a stream whose request exceeds the server's limit. It was not sent.
	ErrRequestHeaderTooLarge = errors.New("the header section is larger than the pod accepts")
)

func (c *Conn) read() (err error) {
	defer panics.Recover(panics.HTTP2, &err)
	panics.Failpoint(panics.HTTP2)
	framer := http2.NewFramer(nil, c.transport)
	headers := newHeaderReader(c.cfg.MaxHeader)
	framer.SetMaxReadFrameSize(maxFrame)
	framer.SetReuseFrames()
	for {
		f, err := c.readFrame(framer, headers)
		if errors.Is(err, http2.ErrFrameTooLarge) {
			return http2.ConnectionError(http2.ErrCodeFrameSize)
		}
		if err := c.take(f, err); err != nil {
			return err
		}
		if _, isData := f.(*http2.DataFrame); isData && !c.cfg.Shared {
			if err := c.awaitMemory(); err != nil {
				return err
			}
		}
	}
}

// take handles a frame, or the error that came instead. What it returns ends the connection.
func (c *Conn) take(f http2.Frame, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.liveness.heard = true; err == nil && c.err == nil {
		err = c.dispatch(f)
	}
	bad, isStreamError := errors.AsType[http2.StreamError](err)
	if !isStreamError {
		return err
	}
	if !c.mayReset() {
		return errCalm
	}
	if c.isServer() && bad.StreamID%2 == 1 {
		c.lastID = max(c.lastID, bad.StreamID) // its HEADERS may be what is malformed
		c.abandoned = max(c.abandoned, bad.StreamID)
	}
	c.queued(c.out.framer.WriteRSTStream(bad.StreamID, bad.Code))
	if s := c.streams[bad.StreamID]; s != nil {
		s.fail(bad)
	}
	return nil
}

func (c *Conn) dispatch(f http2.Frame) error {
	if !c.mayTake(f) {
		return errCalm
	}
	switch f := f.(type) {
	case *headerBlock:
		return c.onHeaders(f)
	case *http2.HeadersFrame:
		c.onSkippedHead(f.StreamID)
	case *http2.DataFrame:
		return c.onData(f)
	case *http2.WindowUpdateFrame:
		return c.onWindowUpdate(f)
	case *http2.RSTStreamFrame:
		return c.onReset(f)
	case *http2.SettingsFrame:
		return c.onSettings(f)
	case *http2.PingFrame:
		if f.IsAck() {
			c.drain()
		} else {
			c.queued(c.out.framer.WritePing(true, f.Data))
		}
	case *http2.GoAwayFrame:
		c.onGoAway(f)
	case *http2.PriorityFrame:
		if f.StreamDep == f.StreamID {
			return errProtocol
		}
	case *http2.PushPromiseFrame:
		return errProtocol
	}
	return nil
}

// find returns nil for a stream that has ended: frames may have been on their way.
func (c *Conn) find(id uint32) (*Stream, error) {
	if id%2 == 0 || id > c.lastID {
		if c.shutdown == draining && id%2 == 1 {
			return nil, nil
		}
		return nil, errProtocol
	}
	return c.streams[id], nil
}

func (c *Conn) onHeaders(f *headerBlock) error {
	dependsOnItself := f.HasPriority() && f.Priority.StreamDep == f.StreamID
	if dependsOnItself {
		return errProtocol
	}
	if c.opensStream(f.StreamID) {
		return c.onRequest(f)
	}
	s, err := c.find(f.StreamID)
	if c.reusesStreamID(f, s) {
		return errProtocol
	}
	if s == nil {
		return err
	}
	return s.onHeaders(f)
}

// opensStream is true if a HEADERS frame with this stream ID starts a new request.
func (c *Conn) opensStream(id uint32) bool {
	newClientStream := id%2 == 1 && id > c.lastID
	return c.isServer() && newClientStream && c.shutdown != draining
}

// reusesStreamID is true if f is a request with the ID of a closed stream. s is the stream with that ID, or nil.
func (c *Conn) reusesStreamID(f *headerBlock, s *Stream) bool {
	request := c.isServer() && f.hasPseudo()
	closed := s == nil || s.sentEnd && s.in.ended
	return request && f.StreamID <= c.lastID && closed
}

// onHeaders takes a response head or, after the final head, the trailers.
func (s *Stream) onHeaders(f *headerBlock) error {
	informational := strings.HasPrefix(f.fields.Get(":status"), "1")
	switch {
	case s.in.ended:
		return s.streamError(http2.ErrCodeStreamClosed)
	case f.truncated:
		s.reset(http2.ErrCodeCancel, ErrHeaderTooLarge)
		return nil
	case !s.allowsHeaders(f, informational):
		return s.streamError(http2.ErrCodeProtocol)
	case s.in.begun:
		s.in.trailer = f.fields
	default:
		s.in.heads, s.in.begun = append(s.in.heads, f.fields), !informational
	}
	s.received(f.StreamEnded())
	return nil
}

// allowsHeaders is true if f is valid at this point of the stream.
func (s *Stream) allowsHeaders(f *headerBlock, informational bool) bool {
	switch {
	case s.in.begun: // trailers
		return f.StreamEnded() && !f.hasPseudo()
	case informational:
		return !f.StreamEnded() && len(s.in.heads) < maxInformational
	}
	return len(f.fields) > 0
}

func (c *Conn) onRequest(f *headerBlock) error {
	c.lastID = f.StreamID
	switch {
	case c.open >= c.cfg.MaxStreams:
		return http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeRefusedStream}
	case len(f.fields) == 0:
		return http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeProtocol}
	}
	s := c.newStream()
	s.begin(f.StreamID)
	s.in.heads, s.in.begun, s.in.ended = append(s.in.heads, f.fields), true, f.StreamEnded()
	s.Truncated = f.truncated
	c.cfg.OnStream(s)
	return nil
}

func (c *Conn) onData(f *http2.DataFrame) error {
	size, data := int64(f.Length), f.Data()
	if !c.in.take(size) {
		return errFlowControl
	}
	c.cfg.Memory.held.Add(size)
	s, err := c.find(f.StreamID)
	switch {
	case s == nil && err == nil && c.isServer() && f.StreamID > c.abandoned && f.StreamID <= c.lastID:
		err = http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeStreamClosed}
	case s == nil:
	case s.in.ended:
		err = s.streamError(http2.ErrCodeStreamClosed)
	case !s.in.begun:
		err = s.streamError(http2.ErrCodeProtocol)
	case !s.in.flow.take(size):
		err = s.streamError(http2.ErrCodeFlowControl)
	default:
		s.in.chunks.append(data)
		s.received(f.StreamEnded())
		s.release(size - int64(len(data))) // padding
		return nil
	}
	c.release(size)
	return err
}

func (c *Conn) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	defer c.writable.Broadcast()
	if f.StreamID == 0 {
		if c.sendable += int64(f.Increment); c.sendable > math.MaxInt32 {
			return errFlowControl
		}
		return nil
	}
	s, err := c.find(f.StreamID)
	if s == nil {
		return err
	}
	if s.sendable += int64(f.Increment); s.sendable > math.MaxInt32 {
		return s.streamError(http2.ErrCodeFlowControl)
	}
	return nil
}

func (c *Conn) onReset(f *http2.RSTStreamFrame) error {
	s, err := c.find(f.StreamID)
	switch {
	case s == nil:
		c.turnedAway.forget(f.StreamID)
	case !c.mayReset():
		return errCalm
	case f.ErrCode == http2.ErrCodeRefusedStream && !s.in.begun:
		s.fail(ErrUnprocessed)
	default:
		s.fail(s.streamError(f.ErrCode))
	}
	return err
}

func (c *Conn) onSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}
	if !c.peer.heard {
		c.peer.heard, c.peer.maxStreams = true, math.MaxUint32
	}
	window := c.peer.streamWindow
	err := f.ForeachSetting(func(s http2.Setting) error {
		switch s.ID {
		case http2.SettingHeaderTableSize:
			c.out.encoder.SetMaxDynamicTableSize(s.Val)
		case http2.SettingMaxConcurrentStreams:
			c.peer.maxStreams = s.Val
		case http2.SettingMaxHeaderListSize:
			c.peer.maxHeader = s.Val
		case http2.SettingInitialWindowSize:
			c.peer.streamWindow = int64(s.Val)
		}
		return s.Valid()
	})
	if err != nil {
		return err
	}
	for _, s := range c.streams {
		s.sendable += c.peer.streamWindow - window
	}
	c.writable.Broadcast()
	c.queued(c.out.framer.WriteSettingsAck())
	return nil
}

func (c *Conn) onGoAway(f *http2.GoAwayFrame) {
	if c.isServer() {
		return // it concerns streams that a server opens, and we open none
	}
	c.shutdown = draining
	for id, s := range c.streams {
		if id > f.LastStreamID {
			s.fail(ErrUnprocessed)
		}
	}
	c.endIfDrained()
}
