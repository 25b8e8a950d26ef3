// Package callers watches the cluster's pods, and tells the caller feed which namespace and service
// account has which address.
//
// It owns the watch, the proof that the watch is current, and the rule which pod an address
// identifies. It leaves the lease and the gateways to federation/dataplane/callerfeed. It is no controller: it
// runs on every replica and writes nothing. It uses no informer, because an informer cannot say
// how stale it is.
//
// Watcher.Run may be called again after it has returned, but not twice at once.
//
// Invariants:
//  1. An address identifies a caller only if all unfinished pods that have it are that caller, and
//     none of them is on the node's network.
//  2. Sink.Confirm(t) is called only after the API server has answered a consistent read that began
//     at t, and the watch has delivered what the API server had by then.
//  3. Of a pod, only its name, addresses and service account are kept.
package callers
