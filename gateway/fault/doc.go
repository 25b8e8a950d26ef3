// Package fault breaks this gateway's ways to peers or to its pods for a drill, and measures
// what a client would notice.
//
// It owns the end of a fault: each order has a time to live that is counted here, on a
// monotonic clock, so that a fault ends with nobody alive to end it. It leaves to
// federation/decide/drill what is to be broken, and to the gateway which connections it has.
//
// A black hole and loss drop what comes in, by the most faithful means that works in this
// process (federation/dataplane/sever). With the kernel's means both ends see what they see when a link
// fails. A delay holds back what comes in, below TLS (gateway/socket). Faults at pods are the ingress's
// to make; it asks PodFault. No byte of any traffic passes through code of this package.
//
// Run is called once; all else may be called from any goroutine.
//
// Invariants:
//  1. A fault ends TTL after the last order that asks for it, and Longest after it began.
//  2. A run whose fault has ended is not broken again.
//  3. What is not named by an order is not touched.
//  4. A fault that fails ends at once, and its readings have no times.
//  5. A run begins at most federation.DrillRate probes a second, and as many checks, however many ports it measures.
package fault
