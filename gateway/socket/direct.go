package socket

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// A reader that poll tells of its bytes is made ready by another goroutine, for which Go wakes up
// one more thread: a quarter of what a request costs on a gateway that is not busy all the time.
// One that waits in Go's own poller runs on the thread that has found it. To get there costs
// several system calls and half a KiB, so only connections that say much do.

// talkative is after how many reads that is.
const talkative = 32

// direct is a connection as Go's poller has it. It is only ever waited for.
type direct struct {
	file   *os.File
	raw    syscall.RawConn // file's
	look   func(fd uintptr) bool
	looked bool // the reader's: since the wait has begun
}

// ready says whether a wait is over. Go forgets what it was told before the wait began, so the
// kernel is asked then.
func (d *direct) ready(fd uintptr) bool {
	if d.looked {
		return true
	}
	d.looked = true
	return readable(int(fd)) //nolint:gosec // a descriptor
}

// await is side.wait for a reader that has moved over.
func (d *direct) await(s *side, more bool) error {
	for {
		if _, err := s.wait(true); err != nil || more {
			return err
		}
		d.looked = false
		if err := d.raw.Read(d.look); !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil // the read tells of an error, or of the end
		}
		_ = d.file.SetReadDeadline(time.Time{}) // s knows whether it still holds
	}
}

// interrupt has a reader that waits, or is about to, look at its side again; nil is none.
func (d *direct) interrupt() {
	if d != nil {
		_ = d.file.SetReadDeadline(time.Unix(1, 0))
	}
}
