// Package reconcile is one round of an operator's control loop: from what the policy store, gossip,
// the local gateways and the local endpoints say, State.Step derives verdicts, the route table, what
// to tell the other clusters, and a View.
//
// It owns the order in which the solvers (federation/decide/liveness, routing, rollout) are asked, and all
// that is remembered between rounds. It has no clock, goroutine, lock or connection: the same Inputs and
// the same answer of gossip give the same Output. A driver gathers the Inputs and delivers the Output:
// federation/engine in production, federation/sim in the simulation.
//
// A State is not safe for concurrent use. What it returns is never changed afterwards.
//
// Invariants:
//  1. No table and no health is published before the store's content is known and the local endpoints
//     have been looked up, so an operator that starts never empties a gateway or a peer's cache.
//  2. Losing the store, gossip or every gateway removes no member, export, policy or target.
//  3. Only a leader publishes a table.
//  4. Tables of one epoch have growing sequences, and a table is returned only if it differs from
//     the last one.
//  5. A table that serves a port has its access rules, from policies that were read in the same epoch.
package reconcile
