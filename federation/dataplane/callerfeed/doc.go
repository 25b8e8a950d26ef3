// Package callerfeed tells a cluster's gateways which pod has which address, so that the egress
// knows a caller's namespace and service account. It is one gRPC stream from each operator replica
// to each gateway, on the connection of the route feed.
//
// It owns the wire format, the lease, and the rule which operator a gateway believes. It leaves
// the watch of pods to controllers/service/callers, and what a caller may do to federation/dataplane/access.
//
// All methods may be called from any goroutine, except that Publisher.Run is called once.
//
// Invariants:
//  1. A Registry answers only from a state that the API server has confirmed within the last Lease.
//     No clocks are compared: the gateway counts a lease from its own request for it.
//  2. Of the operators whose lease runs, a Registry believes the one with the highest revision, so
//     a replica that lags or is cut off cannot override one that is current.
//  3. Nothing is written to disk.
//  4. An operator watches pods only while a gateway subscribes, and a gateway subscribes only
//     while it wants callers.
package callerfeed
