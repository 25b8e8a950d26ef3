package tunnel

import (
	"encoding/binary"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// MaxDrain is the longest time that a DRAIN tells.
const MaxDrain = 24 * time.Hour

// deadlineLen is the length of a DRAIN's payload: the milliseconds that are left. Release 0.6.0 sends none, and ignores it.
const deadlineLen = 4

// DrainWithin is Drain, and tells how long the open streams may go on. A later call corrects that.
func (t *Tunnel) DrainWithin(left time.Duration) {
	ms := uint32(min(max(left, 0), MaxDrain).Milliseconds()) //nolint:gosec // bounded
	t.queue(AppendFrame(nil, TypeDrain, 0, binary.BigEndian.AppendUint32(nil, ms)))
}

func decodeDeadline(payload []byte) time.Time {
	if len(payload) < deadlineLen {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(binary.BigEndian.Uint32(payload)) * time.Millisecond)
}

// PeerDeadline is when the peer gateway or its relay cuts the stream; zero if neither has told.
func (s *Stream) PeerDeadline() time.Time {
	s.t.mu.Lock()
	deadline := s.t.leave.deadline
	s.t.mu.Unlock()
	if below, relayed := tcpinfo.Below(s.t.conn).(*Conn); relayed {
		if relays := below.s.PeerDeadline(); deadline.IsZero() || !relays.IsZero() && relays.Before(deadline) {
			return relays
		}
	}
	return deadline
}
