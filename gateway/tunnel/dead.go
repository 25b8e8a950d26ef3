package tunnel

import (
	"net"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// deadAfter is how long one whom we carry bytes to may acknowledge nothing. A machine without power
// says nothing more, and the kernel alone would wait for it for a quarter of an hour.
const deadAfter = 10 * time.Second

// Acks watches whether a connection's peer acknowledges what it is sent; one that reads slowly does.
// The zero value is ready.
type Acks struct{ missed time.Duration } // since when; 0 is not

// Dead says whether nothing has been acknowledged for too long, though there is something. It is to be asked
// every few seconds; now is a monotonic clock.
func (a *Acks) Dead(c net.Conn, now time.Duration) bool {
	switch {
	case tcpinfo.Unacknowledged(c) == 0:
		a.missed = 0
	case a.missed == 0:
		a.missed = now
	}
	return a.missed > 0 && now-a.missed >= deadAfter
}

// watched is what is known of the acknowledgements of a stream's near end.
type watched struct {
	acks     Acks
	received int64         // by the stream, at the last look
	moved    time.Duration // when that had changed
}
