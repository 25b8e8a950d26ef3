// Package backlog decides which new calls start, wait or are refused while CPU time is short.
//
// Calls start in rounds. A round ends when the work that was ready has run, so calls under way come before new ones, and
// a call that waits for a pod or a link takes nothing from the others. The queues share each round's calls by weight
// (deficit round robin: Shreedhar and Varghese, 1995). As in CoDel (RFC 8289), only a delay that lasts leads to refusals.
//
// The package has no clock, lock or goroutine. It leaves those, and the end of a round, to gateway/admission.
//
// Invariants:
//  1. A queue that stays within its share of each round never waits.
//  2. A call is refused only after it has waited, or if more wait in its queue than MaxWaiting or TurnsAway allow.
//  3. A call that arrives within BurstSpan of a backlog's beginning may wait for BurstWait, or most of its timeout.
//  4. However many calls a queue refuses, it starts its share of each round.
//  5. After calmSpan without a late or refused call, a backlog is a new one, whatever came before.
package backlog
