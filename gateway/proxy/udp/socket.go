package udp

import (
	"errors"
	"syscall"
)

// message is a datagram as the kernel gives it. Its slices are valid during one call.
type message struct {
	data, control []byte
	from          syscall.Sockaddr
}

// readMessage waits for a datagram without holding a buffer, and calls handle with it. control has
// space for control messages, or is nil.
func readMessage(raw syscall.RawConn, control []byte, handle func(message)) error {
	var buf *[maxDatagram]byte
	var m message
	var readErr error
	err := raw.Read(func(fd uintptr) bool {
		buf = buffers.Get().(*[maxDatagram]byte)
		var n, controlLen int
		n, controlLen, _, m.from, readErr = syscall.Recvmsg(int(fd), buf[:], control, 0) //nolint:gosec // a descriptor
		if readErr != nil {
			buffers.Put(buf)
			return !errors.Is(readErr, syscall.EAGAIN)
		}
		m.data, m.control = buf[:n], control[:controlLen]
		return true
	})
	if err != nil {
		return err
	}
	if readErr != nil {
		return readErr
	}
	defer buffers.Put(buf)
	handle(m)
	return nil
}
