// Package inflight keeps the connections, UDP flows and HTTP requests of local clients under review while they last.
//
//   - Grants ends a call that has lost its access.
//   - Placements ends a connection whose cluster new ones have long been avoiding, or whose pod has died.
//   - Detours ends a displaced or relayed connection once it could go the direct way again.
//   - Shaper shares the bandwidth to each cluster.
//
// It leaves the times of the other reviews to gateway/egress. Calls are added and removed from any goroutine.
//
// Invariants:
//  1. A table either refuses a call in Grants.Hold, or finds it in its review.
//  2. A call may be told to end after it has been removed.
package inflight
