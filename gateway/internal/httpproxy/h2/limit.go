package h2

import (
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
	header        *time.Timer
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
func (c *Conn) readFrame(framer *http2.Framer) (http2.Frame, error) {
	h, err := framer.ReadFrameHeader()
	if err != nil {
		return nil, err
	}
	if h.Type != http2.FrameHeaders || c.cfg.HeaderTimeout == 0 {
		return c.readPayload(framer, h)
	}
	if c.limits.header == nil {
		c.limits.header = time.AfterFunc(c.cfg.HeaderTimeout, c.headerLate)
	} else {
		c.limits.header.Reset(c.cfg.HeaderTimeout)
	}
	defer c.limits.header.Stop()
	return c.readPayload(framer, h)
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
