// Package publish is the reconcile flow of the kinds whose objects are copied to the federation's
// policy store: RoutingPolicy, Drain and FailoverDrill.
//
// It owns the order of the steps (finalizer, publish, status), the removal of a deleted object's
// value from the store, and the sweep of values whose object is gone. It leaves to each Kind what
// is stored and what the status says.
//
// A Flow is called by controller-runtime's workers, on the leader only.
//
// Invariants:
//  1. An object has the finalizer before anything of it is published.
//  2. The status is patched at most once per reconcile, and only if it has changed.
//  3. A value is removed from the store before its object goes. If the store does not answer for
//     finalizer.WithdrawWithin, the object goes and the sweep removes the value later. While the
//     store forbids the removal, the object stays and its status says so.
//  4. Nothing is removed while another cluster holds this cluster's name: the values are that one's.
package publish
