// Package recovery starts a new built-in policy store in a survivor, from the values that the survivors have saved, and
// moves clusters to it. It is behind `causewayctl recover`.
//
// It owns the refusals and the order of the steps. It leaves the objects to controllers/member/builtinstore, whose
// controller also makes the new CA and fills the store. It needs only the clusters' API servers.
//
// One goroutine calls Run.
//
// Invariants:
//  1. Nothing is changed before all clusters have been read and the person has agreed.
//  2. Every step can be repeated, and the host's record says which is next.
//  3. A cluster counts as part of a recovery only once it can no longer reach the old store.
//  4. No cluster is changed without its own credentials.
package recovery
