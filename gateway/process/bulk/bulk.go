// Package bulk counts the bytes of a transfer in pieces, each of which takes a turn at the CPU.
//
// It leaves the turns to gateway/admission. A Transfer may be used from any goroutine.
//
// Invariants:
//  1. A transfer of less than PieceSize never waits, and takes no lock.
package bulk

import (
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// PieceSize is how many bytes a transfer moves for each turn.
	PieceSize = 64 << 10
	// DatagramCost is how many bytes of a stream take as much CPU time as the system call for one datagram.
	DatagramCost = 4 << 10
)

// Flow says whose bytes a transfer moves.
type Flow struct {
	Port federation.ServicePort
	// Inbound says that a peer's gateway has sent the call.
	Inbound bool
}

// Pacer slows transfers down while the gateway is short of CPU.
type Pacer interface {
	// TryMove counts the pieces if their transfer may go on at once. It never blocks.
	TryMove(f Flow, pieces int) bool
	// Move counts the pieces, and returns when their transfer may go on.
	Move(f Flow, pieces int)
}

// Transfer is one direction of a connection, request or UDP flow. The zero value has moved nothing.
type Transfer struct{ uncounted atomic.Int64 }

// Add notes bytes that have moved.
func (t *Transfer) Add(bytes int) { t.uncounted.Add(int64(bytes)) }

// Ready says whether more bytes may move at once. A nil Pacer holds nothing back.
func (t *Transfer) Ready(p Pacer, f Flow) bool {
	pieces := t.pieces()
	if pieces == 0 || p == nil {
		return true
	}
	if !p.TryMove(f, pieces) {
		return false
	}
	t.Add(-pieces * PieceSize)
	return true
}

// Wait returns when more bytes may move.
func (t *Transfer) Wait(p Pacer, f Flow) {
	if pieces := t.pieces(); pieces > 0 && p != nil {
		t.Add(-pieces * PieceSize)
		p.Move(f, pieces)
	}
}

func (t *Transfer) pieces() int { return int(max(0, t.uncounted.Load()) / PieceSize) }

// Pace returns a function that takes the bytes which a new transfer has moved, and returns when more may.
func Pace(p Pacer, f Flow) func(bytes int) {
	var t Transfer
	return func(bytes int) {
		t.Add(bytes)
		t.Wait(p, f)
	}
}
