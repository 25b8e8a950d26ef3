// Package ingress is the gateway's one port for other clusters: it authorizes the callers on tunnels and carries
// their streams to local endpoints.
//
// It owns what an authenticated peer may open, and how much of it. It leaves unauthenticated and relayed
// connections to gateway/ingress/dispatch, the frames to gateway/tunnel and the identity of a peer to
// federation/trust/identity.
//
// Announce, Review and Drop may be called from any goroutine.
//
// Invariants:
//  1. Every OPEN is authorized anew against the table in force; a service that does
//     not exist and one that the caller may not reach get the same answer.
//  2. A stream whose opener has given up is not served.
//  3. What failed at an endpoint is counted as such; what the client or the way between
//     the gateways has ended is not.
package ingress
