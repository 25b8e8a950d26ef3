// Package destination judges whether a cluster would serve a port's callers: proved, failed or unknown.
//
// It owns the weighing of findings, and the comparison of answers. It leaves it to drills, looks and members to gather them.
// Everything is a pure function of its arguments.
//
// Invariants:
//  1. A failure stands until newer evidence of its kind passes, or until all the pods that it is about are replaced.
//  2. A look's failed check counts only if another cluster has passed it.
//  3. A connection or an empty request can show a flaw, and proves nothing.
package destination
