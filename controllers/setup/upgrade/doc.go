// Package upgrade is the check that precedes an upgrade. `causewayctl upgrade` and the chart's hook both run it.
//
// [CheckStep] refuses to skip a release, and [CheckStore] to change the built-in store's volume. [Find] lists what this
// version alters, and what to do about it. Find knows only the step from the latest release: a change of behaviour adds
// an entry to it, and a release deletes all entries. The hook's role must allow all that an entry reads.
//
// The package only reads. Its functions may be called from any goroutine.
package upgrade
