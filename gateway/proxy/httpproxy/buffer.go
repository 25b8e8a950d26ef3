package httpproxy

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"syscall"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// Transport is a TCP connection or a tunnel stream. It can be waited for without a buffer.
type Transport interface {
	// Await returns once there may be something to read.
	Await() error
	// Take reads without waiting, and returns syscall.EAGAIN if nothing has come.
	Take([]byte) (int, error)
	io.WriteCloser
	CloseWrite() error
}

const bufferSize = 32 << 10

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// input buffers a transport. It holds no memory while it waits with nothing unread.
type input struct {
	from   Transport
	pooled *[bufferSize]byte // under unread, unless that has outgrown it
	unread []byte
}

// release gives the buffer back if nothing is unread. What was taken from it is invalid afterwards.
func (in *input) release() {
	if len(in.unread) > 0 {
		return
	}
	if in.pooled != nil {
		buffers.Put(in.pooled)
	}
	in.pooled, in.unread = nil, nil
}

// fill waits for at least one more byte. What was taken before is invalid afterwards.
func (in *input) fill() error {
	defer panics.Never() // the transport may be a stream of a shared tunnel
	for {
		in.release()
		if err := in.from.Await(); err != nil {
			return err
		}
		if err := in.poll(); !errors.Is(err, syscall.EAGAIN) {
			return err
		}
	}
}

// poll is fill without waiting.
func (in *input) poll() error {
	if len(in.unread) == cap(in.unread) {
		in.makeRoom()
	}
	n, err := in.from.Take(in.unread[len(in.unread):cap(in.unread)])
	in.unread = in.unread[:len(in.unread)+n]
	return err
}

func (in *input) makeRoom() {
	if len(in.unread) >= bufferSize {
		in.unread = append(make([]byte, 0, 2*len(in.unread)), in.unread...)
		return
	}
	if in.pooled == nil {
		in.pooled = buffers.Get().(*[bufferSize]byte) //nolint:errcheck // the pool has nothing else
	}
	in.unread = in.pooled[:copy(in.pooled[:], in.unread)]
}

func (in *input) take(n int) []byte {
	p := in.unread[:n:n]
	in.unread = in.unread[n:]
	return p
}

// Read implements io.Reader.
func (in *input) Read(p []byte) (int, error) {
	for len(in.unread) == 0 {
		if err := in.fill(); err != nil {
			return 0, err
		}
	}
	return copy(p, in.take(min(len(p), len(in.unread)))), nil
}

var errHeadTooLarge = errors.New("the head is too large")

// head takes an HTTP/1 head of at most limit bytes.
func (in *input) head(limit int) (_ string, err error) {
	defer panics.Recover(panics.HTTP1, &err)
	for scanned := 0; ; {
		n := http1.HeadLen(in.unread, scanned)
		if n > limit || n == 0 && len(in.unread) >= limit {
			return "", errHeadTooLarge
		}
		if n > 0 {
			return string(in.take(n)), nil
		}
		scanned = len(in.unread)
		if err := in.fill(); err != nil {
			return "", err
		}
	}
}

// buffered takes what has come of an HTTP/1 body, without waiting.
func (in *input) buffered(b *http1.Body) (Part, error) {
	n, err := b.Scan(in.unread)
	return Part{Data: in.take(n), End: b.Done()}, err
}

// body waits for more of an HTTP/1 body, and takes it.
func (in *input) body(b *http1.Body) (Part, error) {
	if len(in.unread) == 0 {
		if err := in.fill(); errors.Is(err, io.EOF) && b.EndsWithConnection() {
			return Part{End: true}, nil
		} else if err != nil {
			return Part{}, err
		}
	}
	return in.buffered(b)
}

// outputs are the buffers in which a head is joined with the data behind it, for one write.
var outputs = sync.Pool{New: func() any { return bytes.NewBuffer(make([]byte, 0, 2*bufferSize)) }}

// writeJoined writes what build appends to an empty slice.
func writeJoined(w io.Writer, build func([]byte) []byte) (int, error) {
	buf := outputs.Get().(*bytes.Buffer) //nolint:errcheck // the pool has nothing else
	defer outputs.Put(buf)
	return w.Write(build(buf.AvailableBuffer()))
}

// writeHTTP1 writes a part; connection is as for http1.Head.AppendTo.
func writeHTTP1(w io.Writer, p Part, connection string) (int, error) {
	if p.Head != nil {
		return writeJoined(w, func(b []byte) []byte { return append(p.Head.v1.AppendTo(b, connection), p.Data...) })
	}
	if len(p.Data) == 0 {
		return 0, nil
	}
	return w.Write(p.Data)
}

// buffered makes a transport an h2.Transport.
type buffered struct {
	Transport
	in input
}

// Read implements io.Reader.
func (b *buffered) Read(p []byte) (int, error) { return b.in.Read(p) }

// Buffered is how many bytes Read has at hand.
func (b *buffered) Buffered() int { return len(b.in.unread) }
