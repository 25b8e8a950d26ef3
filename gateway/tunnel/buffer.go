package tunnel

import (
	"errors"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

const (
	// bufferLen holds one full DATA frame with its header.
	bufferLen = HeaderLen + MaxData
	// mostRead is what one read brings at most, and so one frame: sealed, it has to fit into one segment of a link
	// that splits them itself (64 KiB less headers), else a crumb of some hundred bytes follows each.
	mostRead = 62<<10 - HeaderLen
	// smallLen is for who says little: most do.
	smallLen = 4 << 10
)

// The pools are shared by all tunnels: a buffer is held only while bytes are on the
// move. They are caches, not state.
var (
	large = sync.Pool{New: func() any { return new([bufferLen]byte) }}
	small = sync.Pool{New: func() any { return new([smallLen]byte) }}
)

// getBuffer returns one that holds n bytes, bufferLen at most.
func getBuffer(n int) []byte {
	if n <= smallLen {
		return small.Get().(*[smallLen]byte)[:]
	}
	return large.Get().(*[bufferLen]byte)[:]
}

func putBuffer(b []byte) {
	if cap(b) == smallLen {
		small.Put((*[smallLen]byte)(b[:smallLen]))
		return
	}
	large.Put((*[bufferLen]byte)(b[:bufferLen]))
}

// source reads a local end. It takes a buffer only when there is something to read, so
// that an idle connection holds none, and a large one only after a small one was full.
type source struct {
	local  Local
	socket *socket.Conn  // nil where local is none: a buffer is held all the time
	expect int           // how much the next read may bring
	most   *atomic.Int64 // bounds a read; nil is mostRead alone

	// What the latest read has brought: n payload bytes behind HeaderLen bytes of room, in
	// a buffer that whoever uses them gives back.
	buf []byte
	n   int
	err error
}

func newSource(local Local) *source {
	return &source{local: local, socket: socketOf(local)}
}

// next waits for something to read, or for the end.
func (s *source) next() {
	if s.socket == nil {
		s.buf = getBuffer(bufferLen)
		s.n, s.err = s.local.Read(s.room())
		return
	}
	for {
		if s.n, s.err = 0, s.socket.Await(); s.err != nil {
			return
		}
		s.buf = getBuffer(s.expect)
		s.n, s.err = s.socket.Take(s.room())
		if !errors.Is(s.err, unix.EAGAIN) {
			s.expect = HeaderLen + s.n + 1
			return
		}
		s.free()
	}
}

// room is where the next read goes.
func (s *source) room() []byte {
	n := min(len(s.buf)-HeaderLen, mostRead)
	if s.most != nil {
		n = int(min(int64(n), max(s.most.Load(), 1)))
	}
	return s.buf[HeaderLen : HeaderLen+n]
}

func (s *source) free() {
	if s.buf != nil {
		putBuffer(s.buf)
		s.buf = nil
	}
}
