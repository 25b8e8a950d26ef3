package tunnel

import (
	"errors"
	"io"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Filter is a Local that may change what is written to a socket, and changes nothing that is read from it. A relay
// reads the socket directly, and also writes to it directly once the filter is transparent.
type Filter interface {
	Local
	Socket() *socket.Conn
	// Transparent reports whether all further bytes pass unchanged. Only the writer may call it.
	Transparent() bool
}

// socketOf returns the socket that local is or filters, or nil.
func socketOf(local Local) *socket.Conn {
	switch local := local.(type) {
	case *socket.Conn:
		return local
	case Filter:
		return local.Socket()
	}
	return nil
}

// CopyFiltered carries what src gives to dst, without a tunnel, until dst is transparent or src has ended. Like Copy, it holds
// a buffer only while there is something to read.
func CopyFiltered(dst Filter, src *socket.Conn) (n int64, ended bool, err error) {
	for from := newSource(src); err == nil && !dst.Transparent(); {
		if from.next(); from.n > 0 {
			var written int
			written, err = dst.Write(from.buf[HeaderLen : HeaderLen+from.n])
			n += int64(written)
		}
		from.free()
		if err == nil && errors.Is(from.err, io.EOF) {
			return n, true, nil
		}
		err = errors.Join(err, from.err)
	}
	return n, false, err
}
