// Package httproute puts Gateway API's HTTPRoutes and GRPCRoutes in force, where their CRDs exist.
//
// It owns resolving their references, compiling them into each port's ordered rules, and Causeway's entries in
// their status.parents. It leaves to federation/dataplane/httprule what a valid rule is, and to the engine whether a residency
// or a fence forbids a backend, since that changes with each table.
//
// One goroutine watches each kind, also on a standby. On the leader one more compiles, and one writes statuses.
//
// Invariants:
//  1. A leader term's first rules are from its own lists or, if those are late, from the last ones before it.
//     The engine bounds the wait for a replica that has none.
//  2. An invalid route, rule or backend affects only the requests that it matches. The one exception is Gateway API's:
//     a request that no rule of an accepted route matches gets status 404.
//  3. A filter is never skipped, but for a mirror: its rule answers with status 500.
//  4. A status is written only after a table has the rules that it speaks of, and no other controller's entry changes.
package httproute
