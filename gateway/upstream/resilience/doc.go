// Package resilience decides how much a (service port, target cluster) gets of what
// clients want from it: whether it stands first in their order, whether there is room
// for one more, and whether the same may be tried there again.
//
// It owns the retry budget and the circuit breaker, and drives federation/dataplane/degraded with
// each port's calls. It leaves the order of targets to gateway/upstream/balance, the trying to
// gateway/upstream, and dead gateways and links to gateway/tunnel: nothing here ever
// speaks against a gateway, only against one service of one cluster.
//
// Budget and breaker are pure: they know no clock, no lock and no chance but
// what they are given. Only BeginInTurn waits. A Book and its Targets may be used from any goroutine.
//
// Invariants:
//  1. A target that is held back goes behind the others; it is never removed. With one
//     target left, or with all held back, the order is what it was before.
//  2. A held target comes back as federation/dataplane/degraded says: after trials, and by a ramp.
//  3. Going to another cluster after a refusal or a broken link needs no budget. What a pod
//     has failed does, wherever it is sent, and so does going to the same cluster again.
//  4. What an attempt has taken of a breaker it gives back exactly once.
package resilience
