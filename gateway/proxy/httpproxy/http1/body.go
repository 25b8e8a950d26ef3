package http1

import (
	"strings"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

// The reasons to refuse a chunked body.
const (
	ErrChunkSize FramingError = "a chunk does not begin with its size in hexadecimal on a line of at most 4 KiB"
	ErrChunkEnd  FramingError = "a chunk's line or data does not end with CR LF"
	ErrTrailer   FramingError = "a trailer line is malformed, or the trailers exceed 128 KiB"
)

const (
	maxChunkLine = 4 << 10
	maxTrailers  = 128 << 10
)

// state is what a Body expects next.
type state uint8

const (
	done state = iota
	counted
	endless
	sizeStart
	size
	afterSize
	extension
	sizeLF
	data
	dataCR
	dataLF
	trailerStart
	trailerName
	trailerValue
	trailerLF
	lastLF
)

// Body follows the bytes of a body to find its end. The zero value has ended.
type Body struct {
	state state
	left  int64 // of the body, or of the chunk
	line  int   // bytes of the chunk's line, or of all trailers
}

// NewBody expects the body of a head with that Length.
func NewBody(length int64) Body {
	switch length {
	case 0:
		return Body{}
	case Chunked:
		return Body{state: sizeStart}
	case UntilClose:
		return Body{state: endless}
	}
	return Body{state: counted, left: length}
}

// Done says whether the body has ended.
func (b *Body) Done() bool { return b.state == done }

// EndsWithConnection says whether the end of input is the body's proper end.
func (b *Body) EndsWithConnection() bool { return b.state == endless }

// Scan returns how many bytes at the beginning of p belong to the body, chunk lines and trailers included.
// After an error none of p may be forwarded.
func (b *Body) Scan(p []byte) (n int, err error) {
	defer panics.Recover(panics.HTTP1, &err)
	for n < len(p) && b.state != done {
		switch b.state {
		case endless:
			return len(p), nil
		case counted, data:
			some := min(b.left, int64(len(p)-n))
			n += int(some)
			if b.left -= some; b.left == 0 && b.state == counted {
				b.state = done
			} else if b.left == 0 {
				b.state = dataCR
			}
		default:
			if err := b.step(p[n]); err != nil {
				return 0, err
			}
			n++
		}
	}
	return n, nil
}

func (b *Body) step(c byte) error {
	b.line++
	switch b.state {
	case sizeStart, size, afterSize, extension:
		return b.stepSize(c)
	case sizeLF:
		if b.line = 0; b.left == 0 {
			return b.expect(c, '\n', trailerStart)
		}
		return b.expect(c, '\n', data)
	case dataCR:
		return b.expect(c, '\r', dataLF)
	case dataLF:
		b.line = 0
		return b.expect(c, '\n', sizeStart)
	case trailerLF:
		return b.expect(c, '\n', trailerStart)
	case lastLF:
		return b.expect(c, '\n', done)
	}
	return b.stepTrailer(c)
}

func (b *Body) expect(c, want byte, next state) error {
	if c != want {
		return ErrChunkEnd
	}
	b.state = next
	return nil
}

func (b *Body) stepSize(c byte) error {
	digit := strings.IndexByte("0123456789abcdefABCDEF", c)
	if digit >= 16 {
		digit -= 6
	}
	switch {
	case b.line > maxChunkLine:
		return ErrChunkSize
	case digit >= 0 && b.state <= size && b.line <= 16 && b.left < 1<<58:
		b.left, b.state = b.left<<4|int64(digit), size
	case b.state == sizeStart:
		return ErrChunkSize
	case c == '\r':
		b.state = sizeLF
	case c == ';', b.state == extension && (c == '\t' || !isControl(rune(c))):
		b.state = extension
	case isSpace(c):
		b.state = afterSize
	default:
		return ErrChunkSize
	}
	return nil
}

func (b *Body) stepTrailer(c byte) error {
	switch {
	case b.line > maxTrailers:
		return ErrTrailer
	case b.state == trailerStart && c == '\r':
		b.state = lastLF
	case b.state == trailerName && c == ':':
		b.state = trailerValue
	case b.state != trailerValue && isVisible(c) && c != ':':
		b.state = trailerName
	case b.state == trailerValue && c == '\r':
		b.state = trailerLF
	case b.state != trailerValue || c == '\n' || c == 0:
		return ErrTrailer
	}
	return nil
}
