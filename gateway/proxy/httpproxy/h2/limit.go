package h2

import (
	"slices"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/time/rate"
)

const (
	// resetsPerSecond bounds the open streams that a client resets, or makes us reset. emptyPerSecond bounds its
	// frames that carry nothing of a request. A client may use burstSeconds' worth of either at once.
	resetsPerSecond, emptyPerSecond, burstSeconds = 2000, 1000, 2

	errCalm = http2.ConnectionError(http2.ErrCodeEnhanceYourCalm)
)

// limits bound the work that a client can cause without waiting for responses. The connection's reader uses them.
type limits struct {
	resets, empty *rate.Limiter // nil until the first such frame
}

func allow(l **rate.Limiter, perSecond int) bool {
	if *l == nil {
		*l = rate.NewLimiter(rate.Limit(perSecond), burstSeconds*perSecond)
	}
	return (*l).Allow()
}

// mayReset counts the reset of a stream.
func (c *Conn) mayReset() bool { return !c.isServer() || allow(&c.limits.resets, resetsPerSecond) }

// mayTake counts a frame if it is an empty one.
func (c *Conn) mayTake(f http2.Frame) bool {
	empty := false
	switch f := f.(type) {
	case *http2.DataFrame:
		empty = len(f.Data()) == 0 && !f.StreamEnded()
	case *http2.PriorityFrame, *http2.PriorityUpdateFrame, *http2.SettingsFrame, *http2.UnknownFrame:
		empty = true
	}
	return !empty || !c.isServer() || allow(&c.limits.empty, emptyPerSecond)
}

// readFrame reads the next frame. A header block, with all its CONTINUATION frames, has HeaderTimeout.
// The head of a request that is turned away is returned as a bare HeadersFrame.
func (c *Conn) readFrame(framer *http2.Framer, headers *headerReader) (http2.Frame, error) {
	h, err := framer.ReadFrameHeader()
	if err != nil {
		return nil, err
	}
	if h.Type != http2.FrameHeaders {
		return framer.ReadFrameForHeader(h)
	}
	whole := h.Flags.Has(http2.FlagHeadersEndHeaders)
	if c.cfg.HeaderTimeout > 0 && (!whole || !c.hasBuffered(int(h.Length))) {
		defer time.AfterFunc(c.cfg.HeaderTimeout, c.headerLate).Stop()
	}
	keep := !whole || !c.turnsAway(h.StreamID)
	f, err := framer.ReadFrameForHeader(h)
	head, ok := f.(*http2.HeadersFrame)
	if !ok {
		return nil, err
	}
	switch block, err := headers.read(framer, head, keep); {
	case err != nil:
		return nil, err
	case keep:
		return block, nil
	}
	return head, nil
}

// hasBuffered says whether the transport is known to have n bytes that can be read without waiting.
func (c *Conn) hasBuffered(n int) bool {
	t, ok := c.transport.(interface{ Buffered() int })
	return ok && t.Buffered() >= n
}

func (c *Conn) headerLate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.queued(c.out.framer.WriteGoAway(c.lastID, http2.ErrCodeEnhanceYourCalm, []byte("a header block has not ended in time")))
		c.end(errCalm)
	}
	time.AfterFunc(closeWait, func() { _ = c.transport.Close() }) // a client that does not read would keep GOAWAY waiting
}

const (
	// A stream that is turned away gets its refusal after one to two times refusalDelay, since its client may call
	// again at once. Meanwhile it takes one of the client's streams, and four bytes here.
	refusalDelay = time.Second
	// refusalsPerStream are sent sooner for each stream that ends, once half of the client's streams wait for one. A
	// client that has no stream left sends its oldest calls first, and those are about to time out.
	refusalsPerStream = 16
)

// turnsAway says whether a HEADERS frame with this stream ID is a request that shall not be read.
func (c *Conn) turnsAway(id uint32) bool {
	if c.cfg.TurnAway == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.opensStream(id) && c.cfg.TurnAway()
}

// onSkippedHead has a stream wait for its refusal. The caller holds the lock, as for all that follows.
func (c *Conn) onSkippedHead(id uint32) {
	if !c.opensStream(id) { // GOAWAY has refused it meanwhile
		return
	}
	away := &c.turnedAway
	c.lastID, c.abandoned, away.ids = id, id, append(away.ids, id)
	if c.refuseOldest(len(away.ids) - c.cfg.MaxStreams); away.timer == nil {
		away.due, away.timer = id, time.AfterFunc(refusalDelay, c.refuseDue)
	}
}

// refuseDue is the timer's, and takes the lock.
func (c *Conn) refuseDue() {
	c.mu.Lock()
	defer c.mu.Unlock()
	away := &c.turnedAway
	due, _ := slices.BinarySearch(away.ids, away.due+1)
	if c.refuseOldest(due); len(away.ids) == 0 {
		*away = turnedAway{}
		return
	}
	away.due = c.lastID
	away.timer.Reset(refusalDelay)
}

// refuseSooner is called for each stream that ends.
func (c *Conn) refuseSooner() {
	c.refuseOldest(min(refusalsPerStream, len(c.turnedAway.ids)-c.cfg.MaxStreams/2))
}

// refuseOldest does nothing unless n is positive.
func (c *Conn) refuseOldest(n int) {
	for away := &c.turnedAway; n > 0; n-- {
		id := away.ids[0]
		if away.ids = away.ids[1:]; c.err == nil {
			c.queued(c.out.framer.WriteRSTStream(id, http2.ErrCodeRefusedStream))
		}
	}
}

// turnedAway is the streams that wait for their refusal.
type turnedAway struct {
	ids   []uint32    // ascending; at most MaxStreams
	due   uint32      // the timer refuses those up to this one
	timer *time.Timer // nil unless it runs
}

// forget drops a stream that its client has reset, if it is one of them.
func (a *turnedAway) forget(id uint32) {
	if i, found := slices.BinarySearch(a.ids, id); found {
		copy(a.ids[1:], a.ids[:i]) // it is among the oldest
		a.ids = a.ids[1:]
	}
}
