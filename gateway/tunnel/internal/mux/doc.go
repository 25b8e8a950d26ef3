// Package mux has the parts that let streams share one connection: their states and numbers, their
// credit, the memory budget behind that credit, their receive buffers, and the connection's writer.
//
// It knows no frame format and reads nothing; gateway/tunnel puts the parts together.
//
// A Budget and a Writer may be used from any goroutine. All else is guarded by its owner.
//
// Invariants:
//  1. A receiver has room for every byte that it has granted, so the connection's reader never waits
//     for a stream.
//  2. All windows together exceed BaseWindow for each stream by no more than the Budget's limit.
//  3. A stream's number is used once.
//  4. A queued frame waits for one write at most, however many bulk frames wait too.
package mux
