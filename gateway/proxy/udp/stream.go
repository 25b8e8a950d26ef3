package udp

import (
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Stream is a link to a peer gateway.
type Stream struct{ conn *tunnel.Conn }

// NewStream takes over an accepted stream.
func NewStream(s *tunnel.Stream) (Stream, error) {
	conn, err := s.Conn()
	return Stream{conn}, err
}

func (s Stream) send(frames []byte) error {
	if len(frames) == 0 {
		return nil
	}
	_, err := s.conn.Write(frames)
	return err
}

// Receive implements Link.
func (s Stream) Receive(deliver func([]byte)) error {
	var p pacer
	return readFrames(s.conn, func(datagram []byte) {
		p.wait()
		deliver(datagram)
	})
}

func (s Stream) closeWrite() { _ = s.conn.CloseWrite() } // fails only on a stream that has ended

func (s Stream) abort() {
	s.conn.Stream().Abort()
	s.Close()
}

// Close implements Link.
func (s Stream) Close() { _ = s.conn.Close() }

// A stream delivers at once what has queued up during a round trip. A socket with Linux's default
// buffer holds some 160 datagrams of 512 bytes, and would lose the rest of such a burst.
const (
	burstDatagrams = 64
	burstEvery     = time.Millisecond
)

// pacer lets burstDatagrams pass in each burstEvery.
type pacer struct {
	since time.Time
	count int
}

func (p *pacer) wait() {
	if p.count%burstDatagrams == 0 {
		time.Sleep(burstEvery - time.Since(p.since))
		p.since = time.Now()
	}
	p.count++
}
