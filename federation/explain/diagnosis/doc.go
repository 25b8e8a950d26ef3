// Package diagnosis says why a cluster's calls to a service port are slow or fail.
//
// It owns the baselines of where tries spend their time (baseline.go, minute.go, link.go), the choice of a cause (findings.go, survey.go,
// statuses.go), what narrows it down (errorkinds.go, outliers.go),
// and the way from a caller to the dependency that accounts for its trouble (pairs.go, chain.go).
// A State adds what the control plane knows without calls (state.go, exporters.go, policies.go, removed.go).
// All of these build an Analysis of typed facts and steps (facts.go, steps.go). Render words it last.
// It leaves measuring to the gateways, and moving traffic to routing and package degraded:
// nothing acts on a diagnosis.
//
// It has no clock or lock: a Tracker belongs to one goroutine at a time. What it returns is never changed afterwards.
//
// Invariants:
//  1. A cause rests on the last table.UseWindow. The exceptions are a degraded cluster that has not answered since and
//     a few slow tries, for which the sentence gives the age of the evidence, outliers among pods, and a dependency that has driven calls away.
//  2. A time that no gateway has measured never names a cause.
//  3. A baseline does not learn while its target has a finding, unless that has lasted for newUsual.
//     The same holds for its link times while the heartbeats report packet loss that is newer than the baseline.
//  4. Memory is bounded by maxTargets baselines and removed ports, historyPoints for each of their ports, and maxPairs.
//  5. A sentence names no pod of Causeway's or of another cluster. One for a namespace's owner tells of another namespace only what the calls
//     of the owner's pods have got.
//  6. Following calls never changes how many of a port's calls fail, or its own drill. It gives a cause to a port without one only
//     while a dependency's move keeps the port's calls from this cluster.
//  7. No decision depends on the words of a fact or a step.
package diagnosis
