package upstream

import (
	"errors"
	"io"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Early reads a client's first bytes while no endpoint has accepted yet, and keeps them so that each candidate
// gets all of them. The client's goroutine uses it.
type Early struct {
	// Data is all that has been read.
	Data []byte
	// Err says that the client has gone. The end of its input is no error.
	Err error

	conn *socket.Conn    // nil once nothing more is read
	more <-chan struct{} // from the source: gather may find something; buffer 1, full = already told
	left int             // how many more bytes may be read
	// queued takes the place of conn for a UDP flow.
	queued func(limit int) []byte
}

// ReadEarly reads at most limit bytes of a connection, until Stop.
func ReadEarly(conn *socket.Conn, limit int) *Early {
	more := make(chan struct{}, 1)
	conn.Notify(more)
	return &Early{conn: conn, more: more, left: limit}
}

// QueuedEarly takes at most limit bytes from a queue, which signals on more when it has some.
func QueuedEarly(take func(limit int) []byte, more <-chan struct{}, limit int) *Early {
	return &Early{queued: take, more: more, left: limit}
}

// firstRead is the first size of the buffer, which grows with the data.
const firstRead = 512

// gather reads what has come. It never waits.
func (e *Early) gather() {
	if e.queued != nil {
		more := e.queued(e.left)
		e.Data, e.left = append(e.Data, more...), e.left-len(more)
	}
	for e.conn != nil {
		if len(e.Data) == cap(e.Data) {
			e.Data = slices.Grow(e.Data, max(firstRead, len(e.Data)))
		}
		have := len(e.Data)
		n, err := e.conn.Take(e.Data[have:min(cap(e.Data), have+e.left)])
		if errors.Is(err, unix.EAGAIN) {
			return
		}
		e.Data, e.left = e.Data[:have+n], e.left-n
		if !errors.Is(err, io.EOF) {
			e.Err = err
		}
		if err != nil || e.left == 0 {
			e.Stop()
		}
	}
}

// sofar is all that has come; nothing if the client has gone, or e is nil.
func (e *Early) sofar() []byte {
	if e == nil {
		return nil
	}
	if e.gather(); e.Err != nil {
		return nil
	}
	return e.Data
}

// Stop ends the reading, so that the relay can go on where it ended.
func (e *Early) Stop() {
	if e.conn != nil {
		e.conn.Notify(nil)
		e.conn = nil
	}
}
