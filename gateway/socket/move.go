package socket

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// pipeful is how much is asked of a pipe at once; it takes what it has room for.
const pipeful = 1 << 20

// Move carries up to n bytes from src to dst without bringing them here, by a pipe that it holds
// meanwhile. io.EOF is src's end.
func Move(dst, src *Conn, n int64) (moved int64, err error) {
	var pipe [2]int
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		return 0, os.NewSyscallError("pipe2", err)
	}
	defer func() { shut(pipe[0]); shut(pipe[1]) }()
	for moved < n {
		got, err := src.drain(pipe[1], min(n-moved, pipeful))
		if err != nil {
			return moved, err
		}
		src.spoke(true)
		err = dst.write(func() (bool, error) {
			k, err := splice(pipe[0], dst.fd, got)
			got, moved = got-k, moved+k
			return got == 0, err
		})
		if err != nil {
			return moved, err
		}
	}
	return moved, nil
}

// drain fills a pipe that is empty with what has come.
func (c *Conn) drain(pipe int, n int64) (int64, error) {
	for {
		if err := c.Await(); err != nil {
			return 0, err
		}
		if err := c.hold(); err != nil {
			return 0, fail("read", err)
		}
		got, err := splice(c.fd, pipe, n)
		c.release()
		c.pace.Load().add(int(got))
		switch {
		case got == 0 && (err == nil || errors.Is(err, unix.EAGAIN)):
			got, err = c.step(pipe)
		case err != nil:
			return 0, fail("read", os.NewSyscallError("splice", err))
		}
		if c.more = !errors.Is(err, unix.EAGAIN); c.more {
			return got, err
		}
	}
}

// step brings one byte to an empty pipe by a read. splice never goes past an urgent byte, and takes
// it for the end if one has come behind it.
func (c *Conn) step(pipe int) (int64, error) {
	var one [1]byte
	if _, err := c.Take(one[:]); err != nil {
		return 0, err
	}
	if _, err := unix.Write(pipe, one[:]); err != nil {
		return 0, os.NewSyscallError("write", err)
	}
	return 1, nil
}

// splice is told to the scheduler: it moves a lot at once.
func splice(from, to int, n int64) (int64, error) {
	for {
		k, err := unix.Splice(from, nil, to, nil, int(n), unix.SPLICE_F_MOVE|unix.SPLICE_F_NONBLOCK)
		if !errors.Is(err, unix.EINTR) {
			return max(k, 0), err
		}
	}
}
