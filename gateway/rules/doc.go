// Package rules is a gateway's table in force, and the one place that decides whether a call may go on.
//
// It owns which operator is obeyed, the leases of fenced ports, and Authorize. It leaves the open calls to
// gateway/inflight, and the trust in a peer's certificate to gateway/sweep.
//
// Any goroutine may call any method. Authorize takes no lock.
//
// Invariants:
//  1. A new call and an open one meet the same residencies, fences and access rules, on every path.
//  2. The calls that a table's fences forbid have ended before that table is in force, because reports then acknowledge it.
package rules
