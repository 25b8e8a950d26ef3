// Package inflight keeps connections, UDP flows and HTTP requests under review while they last.
//
//   - Registry has every open call, and ends those that the rules no longer allow.
//   - Closer ends connections in their pauses: for a stopping gateway, a connection drain or a recall. It also ends those to dead pods.
//   - Shaper shares the bandwidth to each cluster.
//
// It leaves the times of the reviews to gateway/egress and gateway/sweep. Calls are added and removed from any goroutine.
//
// Invariants:
//  1. A change of the rules either refuses a call in Registry.Hold, or finds it in its Sweep.
//  2. A call may be told to end after it has been removed.
package inflight
