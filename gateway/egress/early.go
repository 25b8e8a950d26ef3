package egress

import (
	"errors"
	"io"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// early reads a client's first bytes while no endpoint has accepted yet, and keeps
// them so that each candidate gets all of them. The client's goroutine uses it.
type early struct {
	conn *socket.Conn  // nil once nothing more is read
	more chan struct{} // from conn: gather may find something; buffer 1, full = already told
	room int           // for more bytes
	// queued takes the place of conn for a UDP flow: it gives at most so many bytes.
	queued func(limit int) []byte

	buf []byte
	err error // a client that is gone; its end of input is none
}

func readEarly(conn *socket.Conn, limit int) *early {
	e := &early{conn: conn, more: make(chan struct{}, 1), room: limit}
	conn.Notify(e.more)
	return e
}

// firstRead is the room that is made for a client's first bytes; it grows with them.
const firstRead = 512

// gather reads what has come. It never waits.
func (e *early) gather() {
	if e.queued != nil {
		more := e.queued(e.room)
		e.buf, e.room = append(e.buf, more...), e.room-len(more)
	}
	for e.conn != nil {
		if len(e.buf) == cap(e.buf) {
			e.buf = slices.Grow(e.buf, max(firstRead, len(e.buf)))
		}
		have := len(e.buf)
		n, err := e.conn.Take(e.buf[have:min(cap(e.buf), have+e.room)])
		if errors.Is(err, unix.EAGAIN) {
			return
		}
		e.buf, e.room = e.buf[:have+n], e.room-n
		if !errors.Is(err, io.EOF) {
			e.err = err
		}
		if err != nil || e.room == 0 {
			e.stop()
		}
	}
}

// sofar is all that has come; nothing of a client that is gone, or of nil.
func (e *early) sofar() []byte {
	if e == nil {
		return nil
	}
	if e.gather(); e.err != nil {
		return nil
	}
	return e.buf
}

// from returns what has been read behind the first n bytes.
func (e *early) from(n int) ([]byte, error) { return e.buf[n:], e.err }

// stop ends the reading, so that the relay can go on where it ended.
func (e *early) stop() {
	if e.conn != nil {
		e.conn.Notify(nil)
		e.conn = nil
	}
}
