// Package admission decides, before anything is spent on it, whether a gateway takes
// something new: a connection, a handshake's public-key work, a stream.
//
// It owns counts and their limits, the turns at public-key work, the watch over memory,
// the wait of new calls and of large transfers for CPU time, and the descriptors that are kept for health and admin.
// It leaves to the listeners what to say to whom is turned away.
//
// All methods may be called from any goroutine.
//
// Invariants:
//  1. Saying no to a connection costs no public-key work, no goroutine and no allocation.
//  2. What is under way is never ended for want of room: only new things are refused.
//  3. A source that has proved itself lately goes before strangers, and strangers can
//     never use up all the room.
package admission
