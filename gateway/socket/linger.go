package socket

import "golang.org/x/sys/unix"

// ResetOnExit makes the kernel reset the connection if the process exits before Close or CloseWrite. Otherwise the peer
// would see a normal EOF, and mistake truncated data for complete.
func (c *Conn) ResetOnExit() { c.resetsOnExit.Store(c.SetLinger(0) == nil) }

// endInOrder undoes ResetOnExit, so that the kernel still delivers buffered data after a close. The caller must keep the descriptor open.
func (c *Conn) endInOrder() {
	if c.resetsOnExit.Swap(false) {
		_ = unix.SetsockoptLinger(c.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{})
	}
}
