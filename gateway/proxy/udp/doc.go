// Package udp carries UDP flows. A flow is the datagrams between one client address and one egress
// port. On a tunnel it is one stream, in which each datagram follows its length.
//
// It owns the sockets, that framing, the queues and the lifetime of flows. It leaves the choice of a
// cluster to gateway/upstream, authorization to gateway/ingress, and the order of pods to
// gateway/pods/endpoint.
//
// One goroutine owns a flow and calls Early, Carry, Discard and EndIfEmpty. Everything else may be
// called from any goroutine.
//
// Invariants:
//  1. A datagram arrives whole or not at all.
//  2. Put never blocks: a slow flow delays no other flow of its port.
//  3. A queue holds at most QueueBytes, and sends nothing that has waited for MaxDelay.
//  4. A table holds at most MaxFlows flows.
//  5. An answer leaves from the address to which the client has sent.
//  6. A table without flows has no timer and no goroutine.
package udp
