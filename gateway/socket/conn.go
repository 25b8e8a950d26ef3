package socket

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Conn is a TCP connection.
type Conn struct {
	fd      int
	remote  netip.AddrPort
	calls   atomic.Int32 // under way, and closing once nobody may begin another one
	in      side
	out     side
	more    bool     // the reader's: the last read may have left something
	lasts   bool     // others have descriptors of the same socket
	fresh   bool     // the writer's: dialled, and not written to yet
	clogged bool     // the writer's: it had to wait once
	calm    bool     // the writer's: small writes still wait for what is on its way
	age     age      // guarded by all's lock
	watched uint32   // the events that all is told of; guarded by its lock
	reads   uint8    // the reader's: those that have brought something, up to talkative
	file    *os.File // has the descriptor since the reader has moved over; set during a call

	delayed       atomic.Pointer[delayLine] // see Delay; nil is none
	pace          atomic.Pointer[readPace]  // see PaceReads; nil is none
	watcher       atomic.Pointer[Watcher]
	pauses        atomic.Pointer[pauseLog]
	peerSpokeLast atomic.Bool
	resetsOnExit  atomic.Bool
}

const closing = 1 << 30

// hold keeps the descriptor open until release.
func (c *Conn) hold() error {
	for {
		n := c.calls.Load()
		if n >= closing {
			return net.ErrClosed
		}
		if c.calls.CompareAndSwap(n, n+1) {
			return nil
		}
	}
}

func (c *Conn) release() {
	if c.calls.Add(-1) == closing {
		all.drop(c)
	}
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	c.tell(Closed)
	n := c.calls.Or(closing)
	if n >= closing {
		return net.ErrClosed
	}
	c.in.close()
	c.out.close()
	if l := c.delayed.Load(); l != nil {
		l.close()
	}
	if n == 0 {
		all.drop(c)
	}
	return nil
}

// Await returns once there may be something to read, an end or an error included.
func (c *Conn) Await() error {
	c.pace.Load().await()
	if c.reads == talkative && c.file == nil {
		c.moveOver()
	}
	if d := c.in.direct; d != nil {
		err := d.await(&c.in, c.more)
		c.more = false
		return fail("read", err)
	}
	odd, err := c.in.wait(c.more)
	if err != nil {
		return fail("read", err) // what is left stays so: the kernel has said it
	}
	c.more = odd
	return nil
}

// Notify is Await for a reader who waits for other things too: from now on bell is sent to, unless
// it is full, whenever there may be something to read. The reader then takes until nothing is left.
// Nil ends that. It is for a connection's first bytes: Await must not have brought any.
func (c *Conn) Notify(bell chan<- struct{}) {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	c.in.bell = bell
}

// Readable says whether Take would return anything, an end or an error included.
func (c *Conn) Readable() (readable bool) {
	err := c.do(func(fd int) error {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0) //nolint:gosec // a descriptor
		readable = err == nil && n > 0
		return nil
	})
	return readable || err != nil
}

// Take reads what has come, and never waits. It is unix.EAGAIN if that is nothing.
func (c *Conn) Take(p []byte) (int, error) {
	if c.in.held.Load() {
		return 0, unix.EAGAIN
	}
	if err := c.hold(); err != nil {
		return 0, fail("read", err)
	}
	n, err := read(c.fd, p)
	c.release()
	switch {
	case errors.Is(err, unix.EAGAIN):
		c.more = false
		return 0, err
	case err != nil:
		c.tell(GotError)
		return 0, fail("read", os.NewSyscallError("read", err))
	case n == 0 && len(p) > 0:
		c.more = true // it will be so for ever
		c.tell(GotEnd)
		return 0, io.EOF
	}
	c.tell(GotData)
	c.pace.Load().add(n)
	c.more, c.reads = c.more || n == len(p), min(c.reads+1, talkative)
	return n, nil
}

// Hold keeps what arrives from the reader, the connection's end included, until it is called with
// false. Deadlines and Close still end a read. Drills use it where the kernel drops nothing for them.
func (c *Conn) Hold(held bool) {
	c.in.mu.Lock()
	was := c.in.held.Swap(held)
	c.in.mu.Unlock()
	if was && !held {
		c.in.tell(false)
	}
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	for {
		if l := c.delayed.Load(); l != nil {
			return l.read(p)
		}
		if err := c.Await(); err != nil {
			return 0, err
		}
		if c.delayed.Load() != nil { // since the wait began; the kernel does not tell of these bytes again
			c.more = true
			continue
		}
		if n, err := c.Take(p); !errors.Is(err, unix.EAGAIN) {
			return n, err
		}
	}
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	sent := 0
	err := c.write(func() (bool, error) {
		n, err := write(c.fd, p[sent:])
		sent += n
		return sent == len(p), err
	})
	return sent, err
}

// Give writes as much of p as the kernel takes at once, which may be nothing, and never waits.
func (c *Conn) Give(p []byte) (int, error) {
	c.beginWrite()
	if err := c.hold(); err != nil {
		return 0, fail("write", err)
	}
	n, err := write(c.fd, p)
	c.release()
	if err != nil && !errors.Is(err, unix.EAGAIN) {
		return 0, fail("write", os.NewSyscallError("write", err))
	}
	return n, nil
}

// WriteAll writes all pieces, which are the caller's to lose.
func (c *Conn) WriteAll(pieces [][]byte) (int64, error) {
	if len(pieces) == 1 {
		n, err := c.Write(pieces[0])
		return int64(n), err
	}
	sent := int64(0)
	err := c.write(func() (bool, error) {
		n, err := writeAll(c.fd, pieces)
		sent += int64(n)
		for ; len(pieces) > 0 && n >= len(pieces[0]); pieces = pieces[1:] {
			n -= len(pieces[0])
		}
		if n > 0 {
			pieces[0] = pieces[0][n:]
		}
		return len(pieces) == 0, err
	})
	return sent, err
}

func (c *Conn) beginWrite() {
	c.tell(SentData)
	if c.calm && !c.fresh { // the first write has nothing to wait for
		c.calm = false
		_ = c.do(hasten)
	}
	c.fresh = false
}

// write calls some until all is written.
func (c *Conn) write(some func() (all bool, err error)) error {
	c.beginWrite()
	for more := true; ; {
		if _, err := c.out.wait(more); err != nil {
			return fail("write", err)
		}
		if err := c.hold(); err != nil {
			return fail("write", err)
		}
		done, err := some()
		if more = !errors.Is(err, unix.EAGAIN); !more {
			if failed := all.clogged(c); failed != nil {
				err, more = failed, true
			}
		}
		c.release()
		if err != nil && more {
			return fail("write", os.NewSyscallError("write", err))
		}
		if done {
			return nil
		}
	}
}

func fail(what string, err error) error {
	if err == nil {
		return nil
	}
	return &net.OpError{Op: what, Net: "tcp", Err: err}
}

// do makes one of the rarer calls.
func (c *Conn) do(f func(fd int) error) error {
	if err := c.hold(); err != nil {
		return err
	}
	defer c.release()
	return f(c.fd)
}

// CloseWrite ends our output.
func (c *Conn) CloseWrite() error {
	c.tell(SentEnd)
	return c.do(func(fd int) error { c.endInOrder(); return shutdown(fd, unix.SHUT_WR) })
}

// SetLinger is net.TCPConn's.
func (c *Conn) SetLinger(sec int) error {
	c.resetsOnExit.Store(false)
	l := unix.Linger{Linger: int32(max(sec, 0))} //nolint:gosec // seconds
	if sec >= 0 {
		l.Onoff = 1
	}
	return c.do(func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &l) })
}

// Remote is who is at the other end.
func (c *Conn) Remote() netip.AddrPort { return c.remote }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr {
	var at netip.AddrPort
	_ = c.do(func(fd int) (err error) {
		at, err = end(fd, unix.SYS_GETSOCKNAME)
		return err
	})
	return net.TCPAddrFromAddrPort(at)
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { c.in.until(t); c.out.until(t); return nil }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { c.in.until(t); return nil }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { c.out.until(t); return nil }

// SyscallConn implements syscall.Conn, for options.
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return control{c}, nil }

type control struct{ c *Conn }

func (r control) Control(f func(uintptr)) error {
	return r.c.do(func(fd int) error { f(uintptr(fd)); return nil })
}

func (control) Read(func(uintptr) bool) error  { return errors.ErrUnsupported }
func (control) Write(func(uintptr) bool) error { return errors.ErrUnsupported }

// PaceReads has the reader call pace with the bytes that it has read, before it waits for more. pace may block.
func (c *Conn) PaceReads(pace func(bytes int)) { c.pace.Store(&readPace{wait: pace}) }

// ResetOnExit makes the kernel reset the connection if the process exits before Close or CloseWrite. Otherwise the peer
// would see a normal EOF, and mistake truncated data for complete.
func (c *Conn) ResetOnExit() { c.resetsOnExit.Store(c.SetLinger(0) == nil) }

// endInOrder undoes ResetOnExit, so that the kernel still delivers buffered data after a close. The caller must keep the descriptor open.
func (c *Conn) endInOrder() {
	if c.resetsOnExit.Swap(false) {
		_ = unix.SetsockoptLinger(c.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{})
	}
}

// moveOver lets the reader wait in Go's poller from now on. Where that fails all stays as it is.
func (c *Conn) moveOver() {
	_ = c.do(func(fd int) (err error) {
		c.file = os.NewFile(uintptr(fd), "socket")
		d := &direct{file: c.file}
		d.look = d.ready
		d.raw, err = d.file.SyscallConn()
		if err := errors.Join(err, d.file.SetReadDeadline(time.Time{})); err != nil { // only what is polled has deadlines
			return err
		}
		c.in.mu.Lock()
		c.in.direct = d
		c.in.mu.Unlock()
		return all.rewatch(c, 0, incoming&^unix.EPOLLET)
	})
}

// arrive waits for the other end's answer.
func (c *Conn) arrive(ctx context.Context, patience time.Duration) error {
	if err := all.clogged(c); err != nil {
		return err
	}
	c.out.until(time.Now().Add(patience))
	defer c.out.until(time.Time{})
	defer context.AfterFunc(ctx, func() { c.out.until(time.Unix(1, 0)) })()
	for {
		if _, err := c.out.wait(false); err != nil && !connected(c.fd) { // it may be this process that is late
			return cmp.Or(context.Cause(ctx), err)
		}
		if n, err := unix.GetsockoptInt(c.fd, unix.SOL_SOCKET, unix.SO_ERROR); err != nil || n != 0 {
			return os.NewSyscallError("connect", errors.Join(err, unix.Errno(n)))
		}
		if connected(c.fd) {
			return nil
		}
	}
}

// Delay makes Read return everything that arrives, the end included, later and in order. by is asked at
// each arrival, and the delay ends for good when it returns 0. About limit bytes are under way at most,
// like a TCP window. Delay has no effect while an earlier one lasts. Drills use it.
//
// The caller must read only with Read. A deadline ends that only once the bytes under way have been read.
func (c *Conn) Delay(by func() time.Duration, limit int) {
	if c.delayed.Load() != nil {
		return
	}
	l := &delayLine{conn: c, by: by, limit: limit}
	l.changed.L = &l.mu
	c.delayed.CompareAndSwap(nil, l)
}

// readPace is used by the reader alone.
type readPace struct {
	wait func(bytes int)
	read int // since the last wait
}

func (p *readPace) add(bytes int) {
	if p != nil {
		p.read += bytes
	}
}

func (p *readPace) await() {
	if p != nil && p.read > 0 {
		p.wait(p.read)
		p.read = 0
	}
}
