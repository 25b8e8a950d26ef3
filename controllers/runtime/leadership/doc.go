// Package leadership elects one operator replica as its cluster's leader, and gives each leader
// term a fencing epoch.
//
// It owns the Lease, and the annotation on it that holds the epoch. Peers and gateways discard
// whatever carries an older epoch than they have seen, so a deposed leader can do no harm. It
// leaves the election itself to controller-runtime, and what a leader does to the engine.
//
// An Elector's methods may be called from any goroutine. Only one of its managers may run at a
// time.
//
// Invariants:
//  1. The epoch is raised by compare-and-swap, and only by the Lease's holder.
//  2. The engine leads only under an epoch that this replica has written to the Lease.
//  3. Losing the Lease stops the controllers that write, but not the engine: it steps down only when a newer
//     epoch appears. Routing therefore survives the loss of the API server.
//  4. An epoch that no leader can have reached is taken for a forgery, and ignored.
//  5. While writes are too slow to keep the Lease, no replica takes the lead, and none gives it up because of the Lease.
package leadership
