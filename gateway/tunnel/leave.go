package tunnel

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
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

// retire ends the tunnel without harm to any stream. If it is not shared and carries one, the caller
// tries again later.
func (t *Tunnel) retire(cause error) {
	t.mu.Lock()
	switch {
	case t.shared.Load():
		announced := t.leave.announced
		t.leave.retired, t.leave.announced = true, true
		t.mu.Unlock()
		if !announced {
			t.queue(AppendFrame(nil, TypeGoAway, 0, nil))
		}
	case len(t.streams.byID) == 0:
		t.shut(cause)
	default:
		t.leave.retired = t.cfg.Dialer // whose pool then ends it; an acceptor would race with the next OPEN
		t.mu.Unlock()
	}
}

func (t *Tunnel) onGoAway() {
	t.mu.Lock()
	t.leave.peerRetired = true
	t.mu.Unlock()
	t.closeIfDismissed()
}

// closeIfDismissed closes the sending side of a tunnel that is empty after the peer's GOAWAY.
func (t *Tunnel) closeIfDismissed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.leave.peerRetired || t.leave.closing || len(t.streams.byID) > 0 || t.err != nil {
		return
	}
	t.leave.closing = true
	t.work.Go(func() { // under the lock: the tunnel's end comes before or after, so Run waits for it
		err := t.out.Finish(ErrClosed)
		if socket, ok := tcpinfo.Below(t.conn).(interface{ CloseWrite() error }); !ok || err != nil || socket.CloseWrite() != nil {
			t.Close(ErrClosed)
		}
	})
}

// emptied is told that the last stream has left.
func (t *Tunnel) emptied() {
	t.closeIfDismissed()
	if t.hooks.OnIdle != nil {
		t.hooks.OnIdle(t)
	}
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
