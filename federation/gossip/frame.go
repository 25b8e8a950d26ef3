package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
)

// A connection starts with a preamble that tells its kind; a packet link then
// carries frames both ways: type u8, length u32, sent u64 (microseconds since the
// sender's end of the connection was set up), body.
const (
	preambleLength = 4
	frameHeader    = 13

	kindLink    byte = 'L' // frames, dialled by the one who has packets to send
	kindStream  byte = 'S' // one of memberlist's own streams
	kindFollow  byte = 'F' // a standby of our own cluster; see follower.go
	kindReverse byte = 'R' // the accepting end's link; see reverse.go

	framePacket byte = 1 // a memberlist packet
	framePing   byte = 2 // the dialler: are you there?
	framePong   byte = 3

	// What version 1 said of itself, of others, and asked for. Nobody has signed it: refused.
	frameOwn   byte = 4
	frameRelay byte = 5
	frameWant  byte = 6

	// See hello.go. The dialler says hello first, and a peer that answers it takes the
	// frames that follow on this connection from then on.
	frameHello  byte = 7
	frameKey    byte = 8
	frameBatch  byte = 9
	frameBeat   byte = 10
	frameDigest byte = 11
	frameLack   byte = 12
	frameSilent byte = 13 // the body is the name of a member that does not answer the sender
	frameLegs   byte = 14 // the sender's own ways to others; see ways.go
	frameClock  byte = 15 // what the sender's wall clock shows; see clock.go

	frameAPIServer byte = 16 // whether the sender's API server answers it; see apiserver.go

	// For peers whose hello says readsCompact.
	frameCompact    byte = 17 // what follows is written as compact.go says; answered in kind
	frameKnot       byte = 18
	frameLegChanges byte = 19 // as frameLegs, but those that it leaves out stand

	frameRecovery byte = 20 // the latest recovery that the sender knows of; see recovery.go
	frameLast          = frameRecovery
)

// lateness is how much longer than the fastest frame of its connection a memberlist packet may
// have waited. Older ones are dropped, as a network would: acks and suspicions that sat out a
// stall in a socket buffer only mislead.
const lateness = time.Second

var errFrame = errors.New("malformed gossip frame")

func preamble(kind byte) []byte { return []byte{'C', 'G', 1, kind} }

func readPreamble(r io.Reader) (byte, error) {
	var b [preambleLength]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, fmt.Errorf("reading preamble: %w", err)
	}
	if b[0] != 'C' || b[1] != 'G' || b[2] != 1 || b[3] != kindLink && b[3] != kindStream && b[3] != kindFollow && b[3] != kindReverse {
		return 0, fmt.Errorf("%w: preamble % x", errFrame, b)
	}
	return b[3], nil
}

// appendFrame writes a frame; sent is the sender's time on this connection.
func appendFrame(b []byte, kind byte, sent time.Duration, body []byte) []byte {
	b = append(b, kind)
	b = binary.BigEndian.AppendUint32(b, uint32(len(body)))           //nolint:gosec // bounded by MaxMessageBytes
	b = binary.BigEndian.AppendUint64(b, uint64(sent.Microseconds())) //nolint:gosec // never negative
	return append(b, body...)
}

// unknown says whether a frame is of a type that a later version may send: skipped and
// counted, so that the two can go on talking.
func (f frame) unknown() bool { return f.kind > frameLast }

type frame struct {
	kind byte
	sent time.Duration
	body []byte
}

// readFrame reads one frame; one that claims more than limit bytes is an error
// before anything is allocated for it.
func readFrame(r io.Reader, limit int) (frame, error) {
	var h [frameHeader]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return frame{}, err
	}
	n := binary.BigEndian.Uint32(h[1:])
	if err := checkHead(h[0], uint64(n), limit); err != nil {
		return frame{}, err
	}
	us := binary.BigEndian.Uint64(h[5:])
	if us > uint64(maxSent/time.Microsecond) {
		return frame{}, fmt.Errorf("%w: sent at %d µs", errFrame, us)
	}
	f := frame{kind: h[0], sent: time.Duration(us) * time.Microsecond} //nolint:gosec // bounded above
	var err error
	f.body, err = readBody(r, int(n))
	return f, err
}

// maxSent bounds a frame's time, so that differences of them never overflow.
const maxSent = 100 * 365 * 24 * time.Hour

// checkHead refuses a type that is none, and a body beyond limit.
func checkHead(kind byte, length uint64, limit int) error {
	if kind < framePacket { // a type beyond frameLast is a later version's, and is skipped
		return fmt.Errorf("%w: type %d", errFrame, kind)
	}
	if length > uint64(limit) { //nolint:gosec // positive
		return fmt.Errorf("%w: %w: %d bytes, at most %d", errFrame, codec.ErrOversized, length, limit)
	}
	return nil
}

// firstPart of a body is room that is made before any of it has come; most are smaller.
const firstPart = 512

// readBody reads n bytes. It makes room for no more than twice what has come, whatever the
// frame's head claims.
func readBody(r io.Reader, n int) ([]byte, error) {
	body := make([]byte, min(n, firstPart))
	for got := 0; ; {
		m, err := io.ReadFull(r, body[got:])
		got += m
		if err != nil || got == n {
			return body[:got], err
		}
		more := make([]byte, min(n, 2*got))
		copy(more, body)
		body = more
	}
}

// drift tells how long a frame was held up on its way, beyond the fastest frame
// of the same connection of late. It compares only how two monotonic clocks advance,
// never what they show. One that stood still or is being put right is forgiven after
// driftWindow to twice that; what holds a connection up for longer ends it.
type drift struct {
	least, before time.Duration // of the window that runs, and of the one before
	began         time.Duration
	known         bool
}

// driftWindow is longer than a connection may be silent: see LinkTimeout. A clock that runs a
// twelfth too slow meanwhile looks late by less than lateness.
const driftWindow = 5 * time.Second

func (d *drift) delay(sent, received time.Duration) time.Duration {
	offset := received - sent
	switch {
	case !d.known:
		*d = drift{least: offset, before: offset, began: received, known: true}
	case received-d.began >= driftWindow:
		d.before, d.least, d.began = d.least, offset, received
	}
	d.least = min(d.least, offset)
	return offset - min(d.least, d.before)
}
