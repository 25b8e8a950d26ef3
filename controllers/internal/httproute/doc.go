// Package httproute puts Gateway API's HTTPRoutes and GRPCRoutes in force, where their CRDs exist.
//
// It owns resolving their references, compiling them into each port's ordered rules, and Causeway's entries in
// their status.parents. It leaves to federation/httprule what a valid rule is, and to the engine whether a residency
// or a fence forbids a backend, since that changes with each table.
//
// It runs on the leader. One goroutine watches each kind, one compiles, and one writes statuses.
//
// Invariants:
//  1. No table of a leader term goes out before both kinds have been listed in that term, or the API server has
//     refused to list them.
//  2. An invalid route, rule or backend affects only the requests that it matches. The one exception is Gateway API's:
//     a request that no rule of an accepted route matches gets status 404.
//  3. A filter is never skipped, but for a mirror: its rule answers with status 500.
//  4. A status is written only after a table has the rules that it speaks of, and no other controller's entry changes.
package httproute
