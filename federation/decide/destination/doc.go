// Package destination judges whether a cluster would serve a port's callers, and decides whether a move there may begin.
//
// It owns the weighing of findings (Evidence), the one rule for moves (Decide), and the comparison of answers. It leaves it to
// drills, looks and members to gather findings. Everything is a pure function of its arguments.
//
// Invariants:
//  1. A failure stands until a test of its kind that began after it passes, or until all the pods that it is about are replaced.
//     No clock decides which came first.
//  2. A look's failed check counts only if another cluster has been looked at, and has not failed the same check.
//  3. A connection or an empty request can show a flaw, and proves nothing.
//  4. No judgement refuses a failover, or an escape from a cluster that fails.
package destination
