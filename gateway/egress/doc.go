// Package egress takes local clients of imported services and carries them to the
// best gateway that accepts them.
//
// It owns the listeners of imported service ports and pods, and the bytes of TCP connections and UDP flows.
// A client passes through these, in this order:
//
//	ports.go, egress.go   its port is opened, and it is accepted
//	serve.go              it is found to speak HTTP, or not
//	egress/downstream     HTTP: each request goes its own way; that package's comment leads on
//	upstream              a pod or a peer gateway is found that accepts
//	passage.go            TCP: bytes are copied to the connection's end (udpflow.go for UDP)
//
// Meanwhile gateway/inflight ends what has lost its access or its place, when review.go asks.
//
// Sync, Leave, FailedPorts and the reviews may be called from any goroutine.
//
// Invariants:
//  1. Without EarlyData no client byte is read before an endpoint has accepted, so
//     every attempt before that can be repeated elsewhere.
//  2. With EarlyData at most MaxEarly bytes are read before that, and all of them
//     are sent to each candidate in turn.
//  3. After an endpoint has accepted, nothing is ever tried again: a failure resets
//     the client.
//     A path that falls silent is none until the route's SilenceTimeout is over.
//  4. An attempt that was given up is reset before the next one begins.
//  5. A client that nobody accepts is reset, not closed: no answer is never taken
//     for an empty answer.
//  6. Opening and closing ports never touches a connection.
//  7. A client is read as HTTP only if its first line is HTTP's, whatever the service
//     promises. Anything else is carried as it is, with all that was read of it.
//  8. A client of a pod's port reaches that pod or none.
//  9. A port whose route has no target is closed, unless a residency is the cause, or it has rules.
//  10. Invariants 1, 3, 5 and 6 are TCP's. A UDP flow always sends early data, searches again when
//     its stream has ended, and ends with its port.
//  11. A call that access rules refuse or end counts against no target, and is no failure of the service.
//  12. On a port with rules, 7 does not hold: a WebSocket is routed by its handshake, and all else that is no request is refused.
package egress
