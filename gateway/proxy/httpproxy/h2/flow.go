package h2

import (
	"errors"
	"runtime/debug"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
)

// updateAfter is how many released bytes make a WINDOW_UPDATE worth its frame.
const updateAfter = 32 << 10

// inflow is the window that we grant, for a stream or a connection.
type inflow struct {
	window   int64 // what the peer may still send
	held     int64 // received, and not passed on yet
	released int64 // passed on, and not granted anew yet
}

func (f *inflow) take(n int64) bool {
	if n > f.window {
		return false
	}
	f.window, f.held = f.window-n, f.held+n
	return true
}

// release returns how much to grant now.
func (f *inflow) release(n int64) (grant uint32) {
	f.held, f.released = f.held-n, f.released+n
	if f.released >= updateAfter {
		grant, f.window, f.released = uint32(f.released), f.window+f.released, 0 //nolint:gosec // at most a window
	}
	return grant
}

// release notes that data has been passed on or dropped. The caller holds the lock.
func (c *Conn) release(n int64) {
	c.cfg.Memory.held.Add(-n)
	if grant := c.in.release(n); grant > 0 && c.err == nil {
		c.queued(c.out.framer.WriteWindowUpdate(0, grant))
	}
}

func (s *Stream) release(n int64) {
	if grant := s.in.flow.release(n); grant > 0 && !s.in.ended && s.err == nil {
		s.c.queued(s.c.out.framer.WriteWindowUpdate(s.id, grant))
	}
	s.c.release(n)
}

const (
	// All connections together may hold 1/memoryPart of Go's memory limit. Beyond that, a connection that
	// holds minHeld is not read.
	memoryPart, minHeld = 4, 64 << 10
	// Such a connection is looked at again after memoryPause, and given up when none of its data has been
	// taken for memoryTimeout.
	memoryPause, memoryTimeout = 20 * time.Millisecond, 10 * time.Second
)

var errMemory = errors.New("the gateway is short of memory, and this connection's buffered data is not being read")

// Memory counts the data that connections hold. The zero value is ready.
type Memory struct{ held atomic.Int64 }

// Held is that data, in bytes.
func (m *Memory) Held() int64 { return m.held.Load() }

// full allows half as much again to connections that carry much in both directions. The peer's window for
// our data lies behind its own data, which may be waiting for just that.
func (m *Memory) full(duplex bool) bool {
	most := debug.SetMemoryLimit(-1) / memoryPart
	if duplex {
		most += most / 2
	}
	return m.Held() >= most
}

// awaitMemory returns when the connection may be read again.
func (c *Conn) awaitMemory() error {
	var last int64
	for stalled := time.Duration(0); stalled < memoryTimeout; stalled += memoryPause {
		c.mu.Lock()
		held, duplex := c.in.held, c.sentData >= firstWindow
		c.mu.Unlock()
		if held < minHeld || !c.cfg.Memory.full(duplex) {
			return nil
		}
		if held != last {
			last, stalled = held, 0
		}
		time.Sleep(memoryPause)
	}
	return errMemory
}

// ShedStalled resets the streams of which nothing has been read for memoryTimeout, if memory is short. It
// is to be called about once a second.
func (c *Conn) ShedStalled() {
	if !c.cfg.Memory.full(false) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for _, s := range c.streams {
		switch in := &s.in; {
		case in.chunks.empty():
		case in.stalledAt.IsZero():
			in.stalledAt = now
		case now.Sub(in.stalledAt) >= memoryTimeout:
			s.reset(http2.ErrCodeCancel, errMemory)
			s.release(in.flow.held - in.lent)
			in.chunks, in.ended = chunks{}, false
		}
	}
}
