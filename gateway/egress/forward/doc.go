// Package forward takes one HTTP request to its answer: it tries targets in turn, retries as the policy
// allows.
//
// It leaves the choice of a target and the way to it to Targets, which gateway/egress/downstream implements, and HTTP's
// messages to gateway/proxy/httpproxy.
//
// A Call is used by its request's handler only.
//
// Invariants:
//  1. A request that a pod may have seen is sent again only if it is idempotent or a declared read, and whole in memory.
//     A write then stays in that pod's cluster. So does a read that the pod has failed, if Targets keeps it with the writes.
//  2. At most one try is open at a time.
//  3. Every try after a pod's failure is paid for by one retry budget, whichever cluster it goes to.
//  4. A request that has broken two connections to pods is not sent again.
package forward
