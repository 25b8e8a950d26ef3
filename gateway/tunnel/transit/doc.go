// Package transit leads tunnels through a third cluster while the direct path is down.
//
// A relayed tunnel is an ordinary one whose TLS connection lies on two streams: one from the calling gateway to
// a gateway of the relay, and one from there to the target. Both are OPENs for Port, and name the target gateway
// as their pod. Streams go in either direction of a tunnel, so neither end has to accept connections.
//
// It owns which relayed paths a gateway keeps, their first stream, and the relay between the two streams. It leaves
// the end of the second stream to gateway/ingress, and which client may take a relayed path to gateway/upstream.
//
// A Relay may be used from any goroutine, and a Planner from one at a time.
//
// Invariants:
//  1. A relay forwards only if its table says so, only for a member, and only to a gateway that a member has registered.
//  2. There is one hop: a relay takes no stream from a relayed tunnel, and uses only direct paths.
//  3. A relay has no key of the tunnels that it carries.
package transit
