// Package upgrade is the check that precedes an upgrade. `causewayctl upgrade` and the chart's hook both run it.
//
// [CheckStep] refuses to skip a release. [Find] lists the objects whose behaviour this version alters, and how to keep it.
// Find knows only the step from the latest release: a change of behaviour adds an entry to it, and a release deletes all entries.
//
// The package only reads. Its functions may be called from any goroutine.
package upgrade
