package socket

import "golang.org/x/sys/unix"

// ResetOnExit has the kernel reset the connection if the process ends before Close or CloseWrite. The peer would
// otherwise take what it has got for all.
func (c *Conn) ResetOnExit() { c.resetsOnExit.Store(c.SetLinger(0) == nil) }

// endInOrder undoes ResetOnExit, so that the kernel delivers what it still holds. The caller holds the descriptor.
func (c *Conn) endInOrder() {
	if c.resetsOnExit.Swap(false) {
		_ = unix.SetsockoptLinger(c.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{})
	}
}
