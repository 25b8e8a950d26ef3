// Package regret judges federation/dataplane/degraded on generated worlds, in virtual time. A world is a service, its callers, an
// illness of the preferred cluster, and one or two standbys. The package knows which answers are right. It plays the
// same calls with the real rule, with no moves, and with fixed splits, and compares the bad calls.
//
// It leaves out retries, pods and the network: the tests of package gateway cover those. Any goroutine may judge a world.
//
// Invariants:
//  1. A seed decides a world and its score.
//  2. The rule learns only what a proxy can see: the class, client and path of a call, its status and its duration.
package regret
