package batch

import (
	"errors"
	"os"
	"syscall"
	"unsafe"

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
	_ = r.raw.Read(func(fd uintptr) (done bool) { // fails only after Close
		if signalled {
			return true
		}
		signalled = true
		return !signal(fd)
	})
}

// signal makes an eventfd ready. Go's poller hears of each write, so the counter, which has 64 bits, is never read.
//
// The call cannot block, and the scheduler is not told of it. unix.Write would wake the runtime's monitor, which then
// runs every 20 µs for a while.
func signal(fd uintptr) (ok bool) {
	one := uint64(1)
	_, _, errno := unix.RawSyscall(unix.SYS_WRITE, fd, uintptr(unsafe.Pointer(&one)), unsafe.Sizeof(one)) //nolint:gosec // a system call's argument
	return errno == 0
}

// Close gives the descriptor back.
func (r *Round) Close() error { return r.file.Close() }
