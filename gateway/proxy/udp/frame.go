package udp

import (
	"encoding/binary"
	"errors"
	"io"
	"sync"
)

const (
	// prefixLen is the size of the big-endian length before each datagram on a stream.
	prefixLen = 2
	// maxDatagram is the most that a prefix can say. UDP itself ends at 65,507 bytes, or 65,527 with IPv6.
	maxDatagram = 1<<16 - 1
)

// buffers are taken only while a datagram is in hand, so that an idle flow holds none.
var buffers = sync.Pool{New: func() any { return new([maxDatagram]byte) }}

func appendFrame(frames, datagram []byte) []byte {
	return append(binary.BigEndian.AppendUint16(frames, uint16(len(datagram))), datagram...) //nolint:gosec // read into one of buffers
}

// cutFrame splits off the first datagram of one or more whole frames.
func cutFrame(frames []byte) (datagram, rest []byte) {
	end := prefixLen + int(binary.BigEndian.Uint16(frames))
	return frames[prefixLen:end], frames[end:]
}

func countFrames(frames []byte) (n int) {
	for ; len(frames) > 0; n++ {
		_, frames = cutFrame(frames)
	}
	return n
}

// readFrames calls deliver with each datagram of r, which is valid during the call. It returns nil
// if r ends between two frames.
func readFrames(r io.Reader, deliver func([]byte)) error {
	var prefix [prefixLen]byte
	for {
		if _, err := io.ReadFull(r, prefix[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := readDatagram(r, int(binary.BigEndian.Uint16(prefix[:])), deliver); err != nil {
			return err
		}
	}
}

func readDatagram(r io.Reader, size int, deliver func([]byte)) error {
	buf := buffers.Get().(*[maxDatagram]byte)
	defer buffers.Put(buf)
	if _, err := io.ReadFull(r, buf[:size]); errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	} else if err != nil {
		return err
	}
	deliver(buf[:size])
	return nil
}
