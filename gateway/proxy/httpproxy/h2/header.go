package h2

import (
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// headerBlock is a HEADERS frame with the fields of its whole block.
type headerBlock struct {
	*http2.HeadersFrame
	fields Fields
	// truncated says that the list exceeds MaxHeader, and fields is incomplete.
	truncated bool
}

// hasPseudo says whether the block has a pseudo-header field. Those come first.
func (b *headerBlock) hasPseudo() bool { return len(b.fields) > 0 && b.fields[0].IsPseudo() }

// maxScratch is the longest list whose memory a connection keeps for the next one.
const maxScratch = 64

// headerReader decodes the header blocks of one connection. The framer's ReadMetaHeaders would make the same checks,
// with about ten allocations for each block.
type headerReader struct {
	decoder   *hpack.Decoder
	maxHeader int64

	// Of the latest block.
	block     headerBlock
	scratch   Fields
	left      int64 // of maxHeader
	malformed bool
}

func newHeaderReader(maxHeader uint32) *headerReader {
	r := &headerReader{maxHeader: int64(maxHeader)}
	r.decoder = hpack.NewDecoder(headerTableSize, r.add)
	r.decoder.SetMaxStringLength(int(maxHeader))
	return r
}

// read reads the rest of the block that f begins. The result is valid until the next call, but its fields are the
// caller's. Without keep it has none, and only HPACK's table is updated.
func (r *headerReader) read(framer *http2.Framer, f *http2.HeadersFrame, keep bool) (*headerBlock, error) {
	r.block, r.left, r.malformed = headerBlock{HeadersFrame: f}, r.maxHeader, false
	r.decoder.SetEmitEnabled(keep)
	defer r.dropScratch()
	for fragment, ended := f.HeaderBlockFragment(), f.HeadersEnded(); ; {
		// A peer that goes on far beyond the limit, or after a malformed field, could keep us decoding for ever.
		if r.malformed || r.block.truncated && len(fragment) > 0 || int64(len(fragment)) > 2*(r.left+r.maxHeader) {
			return nil, errProtocol
		}
		if _, err := r.decoder.Write(fragment); err != nil {
			return nil, errCompression
		}
		if ended {
			break
		}
		next, err := framer.ReadFrame()
		continuation, ok := next.(*http2.ContinuationFrame) // the framer lets no other frame follow
		if !ok {
			return nil, err
		}
		fragment, ended = continuation.HeaderBlockFragment(), continuation.HeadersEnded()
	}
	if r.decoder.Close() != nil {
		return nil, errCompression
	}
	if r.malformed {
		return nil, http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeProtocol}
	}
	r.block.fields = append(Fields(nil), r.scratch...)
	return &r.block, nil
}

func (r *headerReader) dropScratch() {
	clear(r.scratch)
	r.scratch = r.scratch[:0]
	if cap(r.scratch) > maxScratch {
		r.scratch = nil
	}
}

// add takes the block's next field.
func (r *headerReader) add(f hpack.HeaderField) {
	switch size := int64(f.Size()); {
	case !r.allows(f):
		r.malformed = true
		r.decoder.SetEmitEnabled(false)
	case size > r.left:
		r.block.truncated, r.left = true, 0
		r.decoder.SetEmitEnabled(false)
	default:
		r.scratch, r.left = append(r.scratch, f), r.left-size
	}
}

// allows says whether a field is well-formed, and may follow those before it (RFC 9113, sections 8.2.1 and 8.3).
func (r *headerReader) allows(f hpack.HeaderField) bool {
	if !httpguts.ValidHeaderFieldValue(f.Value) {
		return false
	}
	switch f.Name {
	case ":method", ":path", ":scheme", ":authority", ":protocol", ":status":
		return !slices.ContainsFunc(r.scratch, func(earlier hpack.HeaderField) bool {
			return !earlier.IsPseudo() || earlier.Name == f.Name || earlier.Name == ":status" || f.Name == ":status"
		})
	}
	return httpguts.ValidHeaderFieldName(f.Name) && strings.ToLower(f.Name) == f.Name
}
