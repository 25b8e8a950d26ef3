package admission

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Room is all that can be short in a process: one for all its listeners. Nil has always
// room.
type Room struct {
	Memory      *Memory
	CPU         *CPU
	Descriptors Descriptors
	shares      shares
}

// NewRoom watches this process's memory, CPU time and descriptors; Memory.Run and CPU.Run make it look.
func NewRoom() *Room { return &Room{Memory: NewMemory(), CPU: NewCPU()} }

// The reasons why there is no room for something new.
const (
	NoMemory      = "memory"
	NoDescriptors = "descriptors"
)

// Refuses says why a new connection cannot be kept, or "".
func (r *Room) Refuses(c net.Conn) string {
	if r.Reserved(c) {
		return NoDescriptors
	}
	if r.Full() {
		return NoMemory
	}
	return ""
}

// Reserved says whether a connection has got one of the descriptors that are kept for health and
// admin: for connections that we dial for somebody who is in already.
func (r *Room) Reserved(c net.Conn) bool {
	s, ok := c.(syscall.Conn)
	return r != nil && ok && r.Descriptors.Spare(s)
}

// Full says whether memory is too short for anything new.
func (r *Room) Full() bool { return r != nil && r.Memory != nil && r.Memory.Shedding() }

// Take says whether there is memory for one more client of our own cluster or stream of a member, and
// counts it until Give. It is never asked for a stranger, who shall not make us spend memory.
func (r *Room) Take() bool {
	if r == nil || r.Memory == nil {
		return true
	}
	r.Memory.rush.took()
	return !r.Full() && r.Memory.credit.take()
}

// Request counts a request on a connection that has been taken. Many at once hold the garbage collector back,
// as many connections do.
func (r *Room) Request() {
	if r != nil && r.Memory != nil {
		r.Memory.rush.took()
	}
}

// Give takes back one that Take has counted.
func (r *Room) Give() {
	if r != nil && r.Memory != nil {
		r.Memory.credit.held.Add(-1)
	}
}

// The pauses of an Acceptor: short at first, so that it goes on soon after there is room;
// longer while there is none, so that trying costs nothing.
const (
	pauseMin = 5 * time.Millisecond
	pauseMax = 250 * time.Millisecond
)

// Acceptor takes connections from one listener while there is room. One goroutine uses
// it.
type Acceptor struct {
	// Service is whose clients come to the listener; zero is unknown.
	Service  federation.ServiceName
	Listener net.Listener
	Room     *Room
	// Refused is told of each connection that was reset for want of room, and of each
	// accept that failed; err is nil for the former.
	Refused func(reason string, err error)
	pause   time.Duration
}

// Next waits for the next connection that there is room for. It fails only with
// net.ErrClosed, when the listener is closed.
func (a *Acceptor) Next(ctx context.Context) (net.Conn, error) {
	for {
		c, err := a.Listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return nil, net.ErrClosed
		case err != nil:
			a.Refused(NoDescriptors, err)
			a.rest(ctx)
			continue
		}
		reason := a.Room.RefusesFor(a.Service, c)
		if reason == "" {
			a.pause = 0
			return c, nil
		}
		a.Refused(reason, nil)
		reset(c)
		if reason == NoDescriptors {
			a.rest(ctx)
		}
	}
}

func (a *Acceptor) rest(ctx context.Context) {
	a.pause = min(max(2*a.pause, pauseMin), pauseMax)
	timer := time.NewTimer(a.pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

// reset tells the client at once that it must go elsewhere.
func reset(c net.Conn) {
	if t, ok := c.(interface{ SetLinger(int) error }); ok {
		_ = t.SetLinger(0)
	}
	_ = c.Close()
}
