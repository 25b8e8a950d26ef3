// Package storegrow gives the built-in policy store three members, and makes their clusters authors.
//
// It owns the checks before anything changes, the chart values in the three clusters, the change of the charter, and the wait. It
// leaves every step at the store itself to the operators (controllers/member/builtinstore), so it reads no
// Secret, and the same values applied by other means have the same effect.
//
// One goroutine calls Run.
//
// Invariants:
//  1. All faults are told at once, and nothing changes while there is one.
//  2. Run can be interrupted at any point and called again.
package storegrow
