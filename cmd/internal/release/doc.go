// Package release installs, changes and removes the Helm release "causeway" from the chart
// that is embedded in the program. The result is an ordinary release, which helm can list,
// upgrade and uninstall.
//
// It owns all use of Helm's SDK. It leaves to the caller the namespace, the CRDs, the work of
// the chart's hooks, and waiting for the workloads.
//
// A Client is for one goroutine.
//
// Invariants:
//  1. An operation that was interrupted does not block the next one.
//  2. Values that the chart refuses change nothing. DryRun finds those that only the API server refuses.
//  3. Change never changes the version of the chart.
//  4. A release that Flux owns is never written. Apply and Change succeed if it is as wanted already.
//     A caller that changes other things first asks CheckChange or CheckRemoval before it does.
//  5. Repeating a change or recording the reference adds no revision, and a change replaces the attempts that a
//     hook has refused, so `helm rollback` undoes the last change.
package release
