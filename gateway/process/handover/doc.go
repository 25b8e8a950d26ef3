// Package handover passes a gateway's listening sockets to the process that takes its
// place on the same host, so that no client finds a closed port, and none that is still
// in a socket's queue is lost.
//
// It owns the Unix socket over which that happens. It leaves to cmd who listens where,
// and to the gateway how it leaves.
//
// The old process runs an Offer; the new one calls Take before it listens itself, claims
// what it needs with Listen, and calls Done when it serves. Until then the old one goes on
// accepting, and goes on for good if the new one ends.
//
// Invariants:
//  1. Only a process of the same user, or root, is given anything.
//  2. The old process leaves only after Done.
package handover
