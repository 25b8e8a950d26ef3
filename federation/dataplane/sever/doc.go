// Package sever cuts connections for a drill: those of a gateway to its peers, and a
// Line, which is an operator's way to one part of its control plane.
//
// It owns how a connection fails, which means of losing traffic work in this process (Choose) and,
// of a Line, that it does not fail for longer than it was told. It leaves to others what is to
// fail, and when.
//
// A Dropper belongs to one goroutine. All else may be called from any.
//
// Invariants:
//  1. A cut ends by itself, on a monotonic clock.
//  2. A Line that is not cut does nothing but remember its connections.
package sever
