// Package socket has TCP connections that ask as little of the system as they can.
//
// It owns how a connection is accepted, dialled, read, written and closed. It is there because package
// net tells Go's scheduler of each system call, in case that it takes long. A call on a socket that does
// not block never does, and telling costs as much as the call; on a gateway that is not busy all the time
// it also keeps the runtime's monitor awake, every 20 µs. Beyond that, nobody reads here once more to learn
// that there is nothing left, and options are set once for all connections of a listener.
//
// One goroutine may read a Conn while another one writes to it; all else may be called by anyone.
//
// Invariants:
//  1. No descriptor is closed while a system call on it is under way: its number may be another
//     connection's at once.
//  2. Whoever waits is told of all that happens after its last system call: the kernel says each
//     thing once.
//  3. One goroutine waits for all connections, and ends with the last of them. Only a reader that
//     has heard much waits for itself, in Go's poller.
package socket
