// Package dispatch sorts the connections to a gateway's one port by their ClientHello.
//
// It owns the limits on unauthenticated clients, the PROXY header of load balancers, and the relays to the
// operator (gossip, joins) and to the policy store's member. It leaves tunnels and plain TLS calls, once it
// has recognised them, to gateway/ingress.
//
// A Dispatcher may be used from any goroutine.
//
// Invariants:
//  1. No byte of a connection is answered before its ClientHello is complete, and nothing of it is kept
//     beyond 8 KiB or HelloTimeout.
//  2. Every ClientHello that is not served gets the same alert, so no client learns of services before it
//     has authenticated.
//  3. Relayed connections are passed on unread, the peeked bytes first.
package dispatch
