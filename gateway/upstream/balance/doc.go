// Package balance orders the gateways that could take a new connection: the first
// is the best, and each of the others is worth a try when those before it fail.
//
// It owns the order. It leaves the table to federation/decide/routing, the state of paths
// to gateway/tunnel and the trying to gateway/upstream.
//
// Everything here is a pure function; randomness is passed in.
//
// Invariants:
//  1. Every gateway of every target is a candidate exactly once on its direct path: a wrong verdict
//     can make one the last, never remove it (fail static).
//  2. A path that is known to be down comes after all that are not, a table's last
//     resort after what is no last resort, and a target that is held back after those
//     that take their turn, whatever the tiers say. One that is held back and fails most calls comes after the last resorts.
//  3. Otherwise the one whose turn it is by the table's shares comes first, and behind it
//     a later tier never before an earlier one.
//  4. With Affinity the order of the clusters depends on the route, the client's address and
//     the paths that are down, and on nothing else.
//  5. A degraded path is held back only behind a path that is clearly better.
//  6. A relayed path is a candidate only while all direct ones to its cluster are down, and then as a last resort.
package balance
