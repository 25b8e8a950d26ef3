package admission

import (
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission/internal/pace"
)

// transfers are the calls under way that move many bytes. They have a lock of their own, which new calls do not need.
type transfers struct {
	mu      sync.Mutex
	pacer   pace.Pacer[federation.ServicePort]
	endedAt time.Duration // the latest round
}

// CPUTime is how much of it the process has used.
func CPUTime() time.Duration {
	var used unix.Timespec
	// Every process has this clock. An ordinary system call would wake the runtime's monitor in each round.
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_PROCESS_CPUTIME_ID, uintptr(unsafe.Pointer(&used)), 0) //nolint:gosec // the kernel fills it in
	return time.Duration(used.Nano())
}

// Turn is what has become of a transfer that asked to go on.
type Turn struct {
	// Paced says that the gateway is slowing transfers down for want of CPU, although this one need not have waited.
	Paced  bool
	Waited time.Duration
}

// TryMove counts pieces of 64 KiB that a call has moved, if there is CPU time for more now. If not, the caller passes them to Move.
func (r *Room) TryMove(call Call, pieces int) (turn Turn, ok bool) {
	if r == nil || r.CPU == nil {
		return Turn{}, true
	}
	t := &r.CPU.transfers
	t.mu.Lock()
	defer t.mu.Unlock()
	return Turn{Paced: t.pacer.Pacing()}, r.CPU.move(&call, pieces)
}

// Move is TryMove, but waits for the call's turn: 2 s at most.
func (r *Room) Move(call Call, pieces int) Turn {
	if r == nil || r.CPU == nil {
		return Turn{}
	}
	c, t := r.CPU, &r.CPU.transfers
	t.mu.Lock()
	if paced := t.pacer.Pacing(); c.move(&call, pieces) {
		t.mu.Unlock()
		return Turn{Paced: paced}
	}
	arrived, ready := c.now(), make(chan struct{}) // closed by the pacer
	t.pacer.Wait(call.Port, pace.Waiter{Pieces: pieces, Arrived: arrived, Ready: ready})
	t.mu.Unlock()
	<-ready
	now := c.now()
	if call.Inbound {
		c.inboundWait.note(now, now-arrived)
	}
	return Turn{Paced: true, Waited: now - arrived}
}

// move has Run watch the rounds' delay from a transfer's first piece on. The caller holds the transfers' lock.
func (c *CPU) move(call *Call, pieces int) bool {
	if c.transfers.pacer.Idle() {
		c.hurry()
	}
	return c.transfers.pacer.Move(call.Port, call.weight(), pieces)
}

// endTransfersRound shortens the pause before the next round if transfers need that.
func (c *CPU) endTransfersRound(now, late, pause time.Duration) time.Duration {
	t := &c.transfers
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pacer.Waiting() { // Run has counted the delay
		c.waited.Add(int64(max(0, now-t.endedAt-late)))
	}
	t.endedAt = now
	if next := t.pacer.EndRound(now, late, c.Used); next > 0 {
		return min(pause, next)
	}
	return pause
}

func (t *transfers) flush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pacer.Flush()
}
