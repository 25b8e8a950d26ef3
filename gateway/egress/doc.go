// Package egress takes local clients of imported services and carries them to the
// best gateway that accepts them.
//
// It owns the listeners of imported service ports and pods, the attempts for one client, what of a
// client's bytes or requests may be sent twice, and how long a connection may stay where
// it is. It leaves the order of the attempts to gateway/balance, how much each target gets
// to gateway/resilience, an HTTP request's retries to gateway/internal/forward, HTTP's messages and pods to
// gateway/internal/httpproxy, and the tunnels to gateway/tunnel.
//
// Sync, Leave, FailedPorts, ReviewAccess and ReviewCallers may be called from any goroutine.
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
//  8. A connection's first HTTP request waits until an endpoint has accepted, unless it may be sent twice.
//  9. A request that follows its OPEN at once is kept until it is accepted.
//  10. A client of a pod's port reaches that pod or none.
//  11. A port whose route has no target is closed, unless a residency is the cause.
//  12. Invariants 1, 3, 5 and 6 are TCP's. A UDP flow always sends early data, searches again when
//     its stream has ended, and ends with its port.
//
// 13. A call that access rules refuse or end counts against no target, and is no failure of the service.
package egress
