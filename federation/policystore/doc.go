// Package policystore keeps what must agree: registrations, exports,
// policies, drains and drills, in an etcd that all clusters of a federation share.
//
// It owns the global order; it publishes, watches, resumes and relists. It leaves the keys
// and the values' encoding to internal/schema, signatures to internal/signature, the etcd
// client's settings to internal/etcdclient, the server itself to policystore/server, and
// to others what the content means.
//
// New starts nothing; Run connects and never gives up until its context ends.
// All other methods may be called from any goroutine; each request has a
// deadline. OnChange is called by one goroutine, one call at a time.
//
// A Store is composed of parts, none of which refers back to it. These hold the state that
// goroutines share:
//   - connection: the etcd client (atomic)
//   - view: the published State (atomic)
//   - registration: whether the cluster's name is ours (atomic)
//   - health: the Status, and whether writes are allowed (health.mu)
//   - history: what is known of the store, to detect a restore (history.mu)
//
// These do the work:
//   - watcher, on Run's goroutine, reads and follows the store. It alone uses the mirror
//     (the local copy), the rewindDetector and the refiller (recovery after a restore).
//   - writer, on its caller's goroutine, writes this cluster's keys (exportQueue.mu).
//   - elector, on its caller's goroutine, campaigns and hands out a Leadership.
//   - presenceKeeper (presenceKeeper.mu), repairer, renewer, removalKeeper, accessSweeper and
//     persister each have a goroutine that Run starts.
//
// Lock order: every mutex, that of signature.Verifier included, is a leaf. No other is taken,
// no request is made and no callback of Deps runs while one is held. Only exportQueue.turn, a
// semaphore, is held across requests; it is taken before any mutex.
//
// Invariants:
//  1. A State is immutable and stands for one revision of the store.
//  2. Losing the store, a compaction or a gap never removes anything from the
//     State; only a deletion that the store confirms does.
//  3. A value's place in the order is written once, when its key first appears.
//  4. Nothing is written that would not change the store.
//  5. A value that can't be read is refused and counted; the last good one stays. So is what
//     one author has beyond its share of our memory.
//  6. A value is believed only if the cluster that its key belongs to has signed it, for
//     that key, and its chain leads to an authority that is trusted now. Nothing else of
//     a refused value is used, not even when it is written over.
//  7. A store that does not fit what is known of it is neither followed nor written to
//     until a person accepts it. What can't be told: one that keeps its ID, went back and
//     grew past what is known, if it has also compacted away the change that we remember,
//     and has no key that is older than we know it; or that does all this within one
//     ProofInterval.
//  8. What is ours lies under the authority of our certificate of today, soon after that has
//     changed, with the same content.
//  9. Presence and elections are the only keys with a lease. Neither is content, and
//     neither is signed: they are hints.
//  10. A removal that was accepted is never taken back, whatever the store holds later. Nothing
//     that the removed cluster signs is taken in after it.
//  11. A charter is replaced only by a newer one that an author has signed, by the charter before it.
//  12. The one exception to 6 and 10 is a value whose digest a trusted value names: see authorwrite.go.
package policystore
