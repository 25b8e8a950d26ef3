// Package exposition serves the registries of the operator and the gateway at /metrics.
//
// It owns what is added on the way out: the label "peer" beside "cluster", and the choice of a format.
// It leaves declaring and counting to the packages that own the metrics.
//
// All functions and handlers may be used from any goroutine.
//
// Invariants:
//  1. Nothing is renamed or removed: a query selects the same samples. One that drops "cluster" with
//     without or ignoring must drop "peer" too.
//  2. Gathered metrics share their labels with the registry, so those are never written to.
package exposition
