// Package worker runs one connection after another on the same goroutine.
//
// It owns how long a goroutine waits for more work. A new one begins with a stack that is too
// small for a connection, and moving that is a twentieth of what the connection costs. It leaves
// to its callers how much is done at once, and waiting for that to end.
//
// A Pool may be used from any goroutine.
//
// Invariants:
//  1. Work begins at once: it never waits for other work.
//  2. No goroutine waits for longer than two lingers, or after Close.
package worker
