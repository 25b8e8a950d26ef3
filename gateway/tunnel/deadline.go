package tunnel

import (
	"encoding/binary"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// MaxDrain is the longest grace period that a DRAIN frame announces.
const MaxDrain = 24 * time.Hour

// deadlineLen is the size of a DRAIN frame's payload, which holds the milliseconds until the deadline.
const deadlineLen = 4

// DrainWithin asks the peer to open no more streams, and announces how long the open ones may continue. A later call
// replaces that deadline.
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

// PeerDeadline returns the earliest time at which the peer gateway or a relay will cut the stream, or zero if neither has announced one.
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
