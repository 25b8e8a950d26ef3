// Package fence decides when an exporter may serve a service that has an active cluster.
//
// It owns the statements that exporters make in their exports (federation.Fence), the wait of a newly active
// cluster, which fences outlive their policy, and the reasons to refuse a promotion. It leaves publishing to the export controller, and the
// leases' enforcement to the gateways (table.Leases).
//
// It has no clock, goroutine or connection. An Exporter is not safe for concurrent use.
//
// Invariants:
//  1. An exporter serves only in a term that is higher than every other exporter's.
//  2. It begins to serve in a term only after every other exporter has stated that it is closed, or after that
//     exporter's lease has run out, counted from when this one read its own claim.
//  3. It states that it is closed only after its gateways are, and serves again only in a new term.
//  4. No lease is waited out for an exporter that has made no statement, because it has none.
//  5. The first active cluster is exempt from 2: it goes on serving while the others close.
//  6. An exporter that has read a promotion's number opens under no lower one, and serves freely again only
//     after a person has lifted the fence.
//  7. No write or deletion of a policy takes the last promotion out of the store, or gives its number to a
//     second cluster (Stored).
package fence
