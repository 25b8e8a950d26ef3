// Package upstream finds a target that accepts a local client: a pod of this cluster, or a gateway of another.
// TCP connections, UDP flows and HTTP requests share it.
//
// It owns the attempts for one client, their timeouts, the checks that precede each, and whose fault a failed one is.
// It leaves the order of the targets to gateway/upstream/balance, how much each gets to gateway/upstream/resilience, and the
// bytes of an accepted client to its callers.
//
// Read search.go first. It takes its candidates from order.go, and reaches one by peer.go or local.go.
//
// A Connector may be used from any goroutine, and a Search from one at a time.
//
// Invariants:
//  1. No attempt is made that a residency or a fence forbids, or the residency of a route's parent.
//  2. An attempt that was given up is reset before the next one begins.
//  3. Every candidate gets all the early bytes of a client.
//  4. A refusal by access rules counts against no target.
package upstream
