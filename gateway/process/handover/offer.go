package handover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// The messages. One with descriptors has got its first byte only because an empty one
// cannot carry any.
const (
	sockets = 'S' // some of the old process's listening sockets
	end     = 'E' // there are no more
	done    = 'D' // from the new process: it serves
)

const (
	// batch is how many descriptors go with one message; Linux takes 253.
	batch = 128
	// patience bounds how long the new process may take from Take to Done.
	patience = 5 * time.Minute
)

// Offer is what an old process has for its successor.
type Offer struct {
	// Path is the Unix socket; an earlier one there is replaced.
	Path string
	// Sockets are all listening sockets of the moment. They are the caller's.
	Sockets func() []*net.TCPListener
	// Leave is called once the successor serves.
	Leave func()
	Log   *slog.Logger
}

// Run waits for a successor until ctx ends or one serves.
func (o Offer) Run(ctx context.Context) error {
	if err := os.Remove(o.Path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("handover socket: %w", err)
	}
	l, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: o.Path, Net: "unixpacket"})
	if err != nil {
		return fmt.Errorf("handover socket: %w", err)
	}
	l.SetUnlinkOnClose(false) // by then it may be the successor's
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	defer stop()
	defer func() { _ = l.Close() }()
	if err := os.Chmod(o.Path, 0o600); err != nil {
		return fmt.Errorf("handover socket: %w", err)
	}
	for {
		c, err := l.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("handover socket: %w", err)
		}
		err = o.hand(ctx, c)
		_ = c.Close()
		if err == nil {
			o.Leave()
			return nil
		}
		if ctx.Err() == nil {
			o.Log.Warn("handover to the new process failed, this process keeps serving", "error", err)
		}
	}
}

// hand gives everything to one successor, and waits until it serves.
func (o Offer) hand(ctx context.Context, c *net.UnixConn) error {
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	defer stop()
	_ = c.SetDeadline(time.Now().Add(patience))
	if err := ours(c); err != nil {
		return err
	}
	all := o.Sockets()
	for len(all) > 0 {
		n := min(len(all), batch)
		if err := send(c, all[:n]); err != nil {
			return err
		}
		all = all[n:]
	}
	if _, err := c.Write([]byte{end}); err != nil {
		return err
	}
	answer := make([]byte, 1)
	if _, err := c.Read(answer); err != nil {
		return err
	}
	if answer[0] != done {
		return fmt.Errorf("unexpected answer %q", answer)
	}
	return nil
}

// ours refuses processes of other users.
func ours(c *net.UnixConn) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var cred *unix.Ucred
	var credErr error
	if err := raw.Control(func(fd uintptr) { cred, credErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); err != nil {
		return err
	}
	if credErr != nil {
		return credErr
	}
	if uid := int(cred.Uid); uid != os.Geteuid() && uid != 0 {
		return fmt.Errorf("process %d is of user %d", cred.Pid, uid)
	}
	return nil
}

// send passes sockets on, one that has been closed meanwhile apart.
func send(c *net.UnixConn, ls []*net.TCPListener) error {
	var fds []int
	defer func() {
		for _, fd := range fds {
			_ = unix.Close(fd)
		}
	}()
	for _, l := range ls {
		fd, err := duplicate(l)
		if errors.Is(err, net.ErrClosed) {
			continue
		}
		if err != nil {
			return err
		}
		fds = append(fds, fd)
	}
	_, _, err := c.WriteMsgUnix([]byte{sockets}, unix.UnixRights(fds...), nil)
	return err
}

// duplicate is not the listener's File: asking that for its descriptor makes the socket
// block, for both processes.
func duplicate(l *net.TCPListener) (fd int, err error) {
	raw, err := l.SyscallConn()
	if err != nil {
		return 0, err
	}
	cerr := raw.Control(func(own uintptr) { fd, err = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) })
	return fd, errors.Join(cerr, err)
}
