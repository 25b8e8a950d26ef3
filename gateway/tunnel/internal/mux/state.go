package mux

import (
	"errors"
	"fmt"
	"math"
)

// ErrProtocol is wrapped by every error that a peer causes by breaking the rules. It ends the connection.
var ErrProtocol = errors.New("peer broke the protocol")

// Phase is how far a stream has come.
type Phase uint8

// The phases.
const (
	Opening Phase = iota // we have sent OPEN, and have no answer yet
	Offered              // the peer has sent OPEN, and we have not answered yet
	Open                 // bytes may flow both ways
)

// State is one stream's, as the protocol has it.
type State struct {
	Phase           Phase
	SentFin, GotFin bool
}

// MaySend says whether we may send DATA: on an open stream, and as early data on one of ours.
func (s State) MaySend() bool { return !s.SentFin && s.Phase != Offered }

// MayReceive says the same of the peer's DATA, and of its FIN.
func (s State) MayReceive() bool { return !s.GotFin && s.Phase != Opening }

// Finished says whether both ends have sent FIN.
func (s State) Finished() bool { return s.SentFin && s.GotFin }

// IDs are the stream numbers of one connection: odd for the dialer's streams, even for the
// acceptor's, and rising.
type IDs struct {
	Dialer            bool
	lastOwn, lastPeer uint32
}

// Own says whether this end gives numbers like id.
func (n *IDs) Own(id uint32) bool { return (id%2 == 1) == n.Dialer }

// Exhausted says whether Next has no number left.
func (n *IDs) Exhausted() bool { return n.lastOwn > math.MaxUint32-4 }

// Next returns the number of our next stream.
func (n *IDs) Next() uint32 {
	if n.lastOwn == 0 && n.Dialer {
		n.lastOwn = 1
	} else {
		n.lastOwn += 2
	}
	return n.lastOwn
}

// Admit takes the number of a stream that the peer opens.
func (n *IDs) Admit(id uint32) error {
	if n.Own(id) || id <= n.lastPeer {
		return fmt.Errorf("%w: OPEN with stream id %d", ErrProtocol, id)
	}
	n.lastPeer = id
	return nil
}

// Used says whether a stream may have had the number. Frames of a stream that has ended are still
// on their way until the peer has learnt of the end.
func (n *IDs) Used(id uint32) bool {
	if n.Own(id) {
		return id != 0 && id <= n.lastOwn
	}
	return id != 0 && id <= n.lastPeer
}
