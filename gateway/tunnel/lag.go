package tunnel

import (
	"encoding/binary"
	"errors"
	"sync/atomic"
	"time"
)

// A gateway that is short of CPU answers late, and reads answers late. Each PONG says by how much, so that neither end
// takes that for a fault of the link or of a service.

// CPU is this process's time for streams; see admission.Room. No method blocks.
type CPU interface {
	Lag() time.Duration
	InboundLag() time.Duration
	// TryStart says whether a peer's stream may be served now. If not, Enqueue calls decide once.
	TryStart(*Incoming) bool
	Enqueue(in *Incoming, decide func(start bool))
}

const (
	// maxPeerLag bounds how much longer a call waits for a busy peer.
	maxPeerLag = 1500 * time.Millisecond
	// maxPeerStall bounds how much longer a busy peer may be wholly silent. One that needs more is too starved to serve.
	maxPeerStall = 250 * time.Millisecond
	// peerLagLasts is how long a PONG's lag counts unless another PONG follows.
	peerLagLasts = 3 * time.Second
)

// peerLag is the lag in a path's latest PONG, and when that came.
type peerLag struct{ lag, at atomic.Int64 }

func (l *peerLag) note(now, lag time.Duration) {
	l.at.Store(int64(now))
	l.lag.Store(int64(min(lag, maxPeerLag)))
}

// ErrLagged marks an OPEN that has expired because one of the two gateways has fallen behind meanwhile.
var ErrLagged = errors.New("a gateway was short of CPU")

// AskAgain says whether the peer has refused a stream for a reason that a second OPEN would not meet.
func AskAgain(err error) bool { return errors.Is(err, ErrLagged) }

// lagLen is the size of the field behind a PONG's clocks, which has the sender's lag in milliseconds unless that is 0.
const lagLen = 4

func appendLag(b []byte, cpu CPU) []byte {
	if cpu == nil {
		return b
	}
	if lag := cpu.InboundLag(); lag > 0 {
		return binary.BigEndian.AppendUint32(b, uint32(lag.Milliseconds())) //nolint:gosec // seconds at most
	}
	return b
}

func decodeLag(pong []byte) time.Duration {
	if len(pong) < pongLen+lagLen {
		return 0
	}
	return time.Duration(binary.BigEndian.Uint32(pong[pongLen:])) * time.Millisecond
}
