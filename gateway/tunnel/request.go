package tunnel

import (
	"encoding/binary"
	"math"
	"time"
)

// HTTPRequest is what a peer needs to know of a request to pick a pod and a connection for it.
type HTTPRequest struct {
	// Version is 1 or 2; 0 is a stream of plain bytes.
	Version uint8
	// Repeatable says that the opener can send the request again.
	Repeatable bool
	// Timeout is how long the opener waits for the response; 0 is for ever. Millisecond resolution.
	Timeout time.Duration
	// Avoid are pods that have failed the request, as the peer has named them; 0 is none.
	Avoid [4]uint32
}

func (r HTTPRequest) append(b []byte) []byte {
	var repeatable byte
	if r.Repeatable {
		repeatable = 1
	}
	b = append(b, r.Version, repeatable)
	b = binary.BigEndian.AppendUint32(b, uint32(min(r.Timeout.Milliseconds(), math.MaxUint32))) //nolint:gosec // bounded
	for _, pod := range r.Avoid {
		b = binary.BigEndian.AppendUint32(b, pod)
	}
	return b
}

func decodeHTTPRequest(d *decoder) HTTPRequest {
	r := HTTPRequest{Version: d.byte(), Repeatable: d.byte()&1 != 0, Timeout: time.Duration(d.uint32()) * time.Millisecond}
	for i := range r.Avoid {
		r.Avoid[i] = d.uint32()
	}
	d.bad = d.bad || r.Version != 1 && r.Version != 2
	return r
}
