package socket

import (
	"cmp"
	"math"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// boundLasts is for how long a bound holds unless it is set again.
const boundLasts = time.Second

// queueBound is the length that a listener's queue has been cut to.
type queueBound struct {
	mu     sync.Mutex
	length int         // 0 is the system's limit
	setAt  time.Time   // when the kernel was last told
	lift   *time.Timer // nil until the first bound
}

// Bound lets only so many connections wait in the kernel for the next second; 0 ends that at once. The kernel ignores
// further clients, which ask again. The connections that wait already stay.
func (l *Listener) Bound(length int) {
	b := &l.bound
	b.mu.Lock()
	defer b.mu.Unlock()
	switch l.setLength(length); {
	case length == 0:
	case b.lift == nil:
		b.lift = time.AfterFunc(boundLasts, func() { l.Bound(0) })
	default:
		b.lift.Reset(boundLasts)
	}
}

// setLength is called with the bound's lock. It repeats an unchanged length now and then: the other process of a
// hand-over has the same socket, and may have been killed while its own bound held.
func (l *Listener) setLength(length int) {
	if b := &l.bound; length != b.length || time.Since(b.setAt) >= boundLasts {
		b.length, b.setAt = length, time.Now()
		_ = l.c.do(func(fd int) error { return unix.Listen(fd, cmp.Or(length, math.MaxInt32)) }) // fails only after Close
	}
}
