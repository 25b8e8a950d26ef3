package sched

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Round lets one goroutine wait until the work that is ready has had its turn on the CPU.
//
// Go polls the network when a thread has no goroutine left to run. So a goroutine that waits for an event of its own
// making wakes up behind the runnable goroutines, and together with those whose sockets have become ready meanwhile.
// runtime.Gosched would overtake most of them.
type Round struct {
	file *os.File
	raw  syscall.RawConn
}

// NewRound takes a file descriptor. The caller calls Close.
func NewRound() (*Round, error) {
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return nil, os.NewSyscallError("eventfd", err)
	}
	file := os.NewFile(uintptr(fd), "eventfd") //nolint:gosec // a descriptor
	raw, err := file.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &Round{file, raw}, nil
}

// Wait returns within microseconds in an idle process.
func (r *Round) Wait() {
	signalled := false
	_ = r.raw.Read(func(descriptor uintptr) (done bool) { // fails only after Close
		fd, count := int(descriptor), [8]byte{1} //nolint:gosec // a descriptor
		if signalled {
			_, _ = unix.Read(fd, count[:]) // resets the counter
			return true
		}
		signalled = true
		_, err := unix.Write(fd, count[:])
		return err != nil
	})
}

// Close gives the descriptor back.
func (r *Round) Close() error { return r.file.Close() }
