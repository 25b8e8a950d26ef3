// Package callgraph says what follows from the calls that services are seen to make to each other: what a loss would break
// through a dependency, which pairs a move would pull apart, and which calls may leave a residency.
//
// It owns no state. Gateways count the calls, package diagnosis remembers them, and package routing predicts the routes.
// A Graph may be read from any goroutine; a Predictor belongs to one.
//
// Invariants:
//  1. Nothing here moves traffic, refuses a move or decides a verdict.
//  2. Every search visits a service's pods in a cluster at most once, so cycles end.
//  3. Each list of findings has at most explain.MaxCallFindings entries.
package callgraph
