// Package removal turns an administrator's request to remove a cluster into a signed removal in the
// policy store.
//
// It owns the requests, which are annotations of the MeshFederation. It leaves whether a removal counts
// to each reader's engine, and the removed cluster's store user to controllers/member/builtinstore.
//
// Reconcile runs on the leader. Any goroutine may call Request.
//
// Invariants:
//  1. A request that is refused is deleted, so it cannot take effect when nobody expects it any more.
//  2. A request that the store does not take yet stays, and is tried again.
package removal
