// Package httpproxy forwards HTTP/1 and HTTP/2 requests without rewriting them.
//
// A Server reads clients and hands each Request to a handler. The handler sends it on an Exchange, and
// gets a Try. An Exchange leads to a pod over a Conn, from the pool of Pods or of one client's own, or to
// a peer gateway over a tunnel stream, where ServeStream does the same once more. The package leaves the
// choice of a cluster, and whether to try again, to gateway/egress/downstream, and admission to gateway/ingress.
//
// A Server, Pods and a Conn may be used from any goroutine; a Request and its Tries from the handler's.
//
// Invariants:
//  1. A pod gets the HTTP version that the client spoke. An HTTP/1 message arrives byte for byte, but
//     for its hop-by-hop lines and what Request.Filter, Request.SetTraceParent and Stamp change.
//  2. An HTTP/1 connection is reused only after a request and a response that both ended as their heads
//     said, in that order, with nothing behind them.
//  3. What needs a connection of its own (an upgrade, CONNECT, NTLM, bytes that are not HTTP) is not
//     a Request: the Server gives the client's connection back, at whichever request that comes.
//     RouteWebSocket takes it from there on a port with routes.
//  4. A request is sent again only from its beginning, and only while all that was read of it is kept.
//  5. A response that breaks off is a reset to the client, never a shorter response.
//  6. Behind Stamp or a StampedConn, every request has exactly one caller header, which is ours, and no
//     such trailer. Behind Unstamp or an UnstampedConn, no request has either.
package httpproxy
