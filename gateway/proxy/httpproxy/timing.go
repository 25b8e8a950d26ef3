package httpproxy

import (
	"encoding/binary"
	"math"
	"time"
)

// Timing is what the gateway that has picked a request's pod knows of the time until the response began.
type Timing struct {
	// Known is false if that gateway has not told it.
	Known        bool
	Gateway, Pod time.Duration
}

// timingSize is that of a Timing in a recordPod, behind the Choice: four bytes of microseconds for each time.
const timingSize = 8

func (t Timing) append(b []byte) []byte {
	if !t.Known {
		return b
	}
	for _, d := range [...]time.Duration{t.Gateway, t.Pod} {
		b = binary.BigEndian.AppendUint32(b, uint32(min(max(d.Microseconds(), 0), math.MaxUint32))) //nolint:gosec // bounded
	}
	return b
}

func parseTiming(b []byte) Timing {
	if len(b) < timingSize {
		return Timing{}
	}
	return Timing{Known: true, Gateway: time.Duration(binary.BigEndian.Uint32(b)) * time.Microsecond, Pod: time.Duration(binary.BigEndian.Uint32(b[4:])) * time.Microsecond}
}

// Timing divides the time that a response has just taken to begin. A gateway that is short of CPU reads it late.
func (x *PodExchange) Timing(took time.Duration) Timing {
	unread := min(x.pods.Room.Lag(), took)
	if unread > 0 && x.conn.h2 == nil { // in HTTP/2 the latest data may be another stream's
		unread = min(unread, x.conn.socket.SinceData())
	}
	return Timing{Known: true, Gateway: unread, Pod: took - unread}
}
