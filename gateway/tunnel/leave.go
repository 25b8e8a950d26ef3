package tunnel

import (
	"context"
	"errors"
	"time"
)

// ErrOld ends a tunnel whose certificates come to their end, or have, or whose key has been used
// for long. Its streams go on: whoever closes for this reason waits for the tunnel to be empty.
var ErrOld = errors.New("tunnel is replaced: its certificates or keys are due for renewal")

// maxRecords is after how many TLS records a tunnel takes no more streams. AES-GCM allows a key
// 2^24.5 full ones (RFC 8446, section 5.5), and crypto/tls does not update keys by itself.
const maxRecords = 1 << 22

// leave is how far a tunnel is on its way out.
//
// A shared tunnel ends without a race against the peer's next OPEN, and without losing bytes that are
// still in a kernel's buffer: one end sends GOAWAY, and opens nothing more. The other end opens nothing
// more either, and closes its sending side once the tunnel is empty. Each closes when it reads the end.
type leave struct {
	draining    bool      // the peer has sent DRAIN
	deadline    time.Time // what it has told with that; zero is nothing
	retired     bool      // we want the tunnel to end
	announced   bool      // we have sent GOAWAY
	peerRetired bool      // the peer has
	closing     bool      // our sending side is being closed
	fate        error     // why it is about to be closed; whoever is first to close it says that
}

// Finish retires the shared tunnels among these, and waits until they have ended or ctx does. A
// gateway that is about to exit calls it after its last stream, whose last bytes may not have been sent yet.
func Finish(ctx context.Context, tunnels []*Tunnel) {
	for _, t := range tunnels {
		if t.Shared() {
			t.retire(ErrClosed)
		}
	}
	for _, t := range tunnels {
		if t.Shared() {
			select {
			case <-t.done:
			case <-ctx.Done():
			}
		}
	}
}
