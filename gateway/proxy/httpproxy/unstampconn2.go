package httpproxy

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	// maxFilteredBlock bounds a header block on an UnstampedConn, on the wire and decoded, and the client's HPACK table.
	maxFilteredBlock = 1 << 20
	frameHeaderLen   = 9
	// smallestMaxFrame is the payload that every HTTP/2 server accepts.
	smallestMaxFrame = 1 << 14
	initialTableSize = 4096
	// emptyTable is HPACK's instruction to set the dynamic table's size to 0.
	emptyTable = 0x20
)

var errBlockTooLarge = errors.New("an HTTP/2 header block exceeds 1 MiB")

// callerFilter2 is the part of a callerFilter that follows HTTP/2. Frames pass unchanged until a header block has the caller
// header. The pod's HPACK table then differs from the client's, so all further blocks are encoded again, without a table.
type callerFilter2 struct {
	// preface is the rest of it that is still to come.
	preface string
	// held has the frames of an unfinished header block, or the beginning of a frame's header. The last one starts at frame.
	held  []byte
	frame int
	// passing counts the bytes that are left of a frame without headers.
	passing   int
	decoder   *hpack.Decoder
	reencodes bool
}

func newCallerFilter2() *callerFilter2 {
	decoder := hpack.NewDecoder(initialTableSize, nil)
	decoder.SetAllowedMaxDynamicTableSize(maxFilteredBlock) // the pod enforces what it has announced
	decoder.SetMaxStringLength(maxFilteredBlock)
	return &callerFilter2{preface: preface[len(prefaceLine):], decoder: decoder}
}

// step takes n bytes, at least one, and returns what the pod gets now.
func (f *callerFilter2) step(p []byte) (out []byte, n int, err error) {
	switch {
	case f.preface != "":
		if n = min(len(p), len(f.preface)); string(p[:n]) != f.preface[:n] {
			return nil, 0, errors.New("the HTTP/2 preface is malformed")
		}
		f.preface = f.preface[n:]
		return p[:n], n, nil
	case f.passing > 0:
		n = min(len(p), f.passing)
		f.passing -= n
		return p[:n], n, nil
	case len(f.held) == 0 && len(p) >= frameHeaderLen && !hasHeaders(p):
		f.passing = payloadLen(p)
		return p[:frameHeaderLen], frameHeaderLen, nil
	}
	if n = f.hold(p, frameHeaderLen); len(f.held) < f.frame+frameHeaderLen {
		return nil, n, nil
	}
	header := f.held[f.frame:]
	length, flags := payloadLen(header), http2.Flags(header[4])
	switch {
	case f.frame == 0 && !hasHeaders(header):
		out, f.held, f.passing = f.held, nil, length
		return out, n, nil
	case f.frame+length > maxFilteredBlock:
		return nil, 0, errBlockTooLarge
	}
	if n += f.hold(p[n:], frameHeaderLen+length); len(f.held) < f.frame+frameHeaderLen+length {
		return nil, n, nil
	}
	if f.frame = len(f.held); !flags.Has(http2.FlagHeadersEndHeaders) {
		return nil, n, nil
	}
	frames := f.held
	f.held, f.frame = nil, 0
	out, err = f.filter(frames)
	return out, n, err
}

// payloadLen reads the length in a frame's header.
func payloadLen(header []byte) int { return int(header[0])<<16 | int(header[1])<<8 | int(header[2]) }

// hasHeaders says whether a frame's header announces a part of a header block.
func hasHeaders(header []byte) bool {
	kind := http2.FrameType(header[3])
	return kind == http2.FrameHeaders || kind == http2.FrameContinuation
}

// hold takes bytes until the current frame has size of them, and returns how many it took.
func (f *callerFilter2) hold(p []byte, size int) int {
	n := min(len(p), max(0, f.frame+size-len(f.held)))
	f.held = append(f.held, p[:n]...)
	return n
}

// filter returns the frames of one header block without the caller header.
func (f *callerFilter2) filter(frames []byte) ([]byte, error) {
	first, fields, err := f.decode(frames)
	if err != nil {
		return nil, fmt.Errorf("reading HTTP/2 headers: %w", err)
	}
	if f.reencodes = f.reencodes || slices.ContainsFunc(fields, isCallerField); !f.reencodes {
		return frames, nil
	}
	block := bytes.NewBuffer([]byte{emptyTable})
	encoder := hpack.NewEncoder(block)
	for _, field := range slices.DeleteFunc(fields, isCallerField) {
		field.Sensitive = true // which keeps it out of the table
		err = errors.Join(err, encoder.WriteField(field))
	}
	var out bytes.Buffer
	framer := http2.NewFramer(&out, nil)
	const fragment = smallestMaxFrame - 5 // a priority takes five bytes
	first.BlockFragment = block.Next(fragment)
	first.EndHeaders = block.Len() == 0
	err = errors.Join(err, framer.WriteHeaders(first))
	for block.Len() > 0 {
		next := block.Next(fragment)
		err = errors.Join(err, framer.WriteContinuation(first.StreamID, block.Len() == 0, next))
	}
	return out.Bytes(), err
}

// decode returns the fields of a header block, and what else its first frame says.
func (f *callerFilter2) decode(frames []byte) (first http2.HeadersFrameParam, fields []hpack.HeaderField, err error) {
	size := 0
	f.decoder.SetEmitFunc(func(field hpack.HeaderField) {
		if size += int(field.Size()); size <= maxFilteredBlock {
			fields = append(fields, field)
		}
	})
	defer f.decoder.SetEmitFunc(nil)
	in := bytes.NewReader(frames)
	for framer := http2.NewFramer(nil, in); in.Len() > 0; { // it refuses frames in the wrong order
		frame, err := framer.ReadFrame()
		if err != nil {
			return first, nil, err
		}
		switch frame := frame.(type) {
		case *http2.HeadersFrame:
			first = http2.HeadersFrameParam{StreamID: frame.StreamID, EndStream: frame.StreamEnded(), Priority: frame.Priority}
			_, err = f.decoder.Write(frame.HeaderBlockFragment())
		case *http2.ContinuationFrame:
			_, err = f.decoder.Write(frame.HeaderBlockFragment())
		}
		if err != nil {
			return first, nil, err
		}
	}
	if size > maxFilteredBlock {
		return first, nil, errBlockTooLarge
	}
	return first, fields, f.decoder.Close()
}
