// Package degraded finds the targets that serve worse than they usually do, and moves their calls for as long as that
// beats staying. A Group holds the targets that can serve the same calls: the clusters of a service port, or its pods.
//
// The reads and the writes of a target are each a class, which goes through these states:
//
//	           calls are worse than the baseline
//	Trusted ------------------------------------> Suspected
//	 ^   ^                                         |    |
//	 |   +---- recovered, or no other is better ---+    | another is clearly better
//	 |                                                  v
//	 | ramp or    +--------- degraded again ---------> Held <-------+
//	 | split      |                                     |           | a trial
//	 | has ended  |                      the hold ends  v           | fails
//	 +------- Shifting <------ trials succeed ------ OnTrial -------+
//
// Each state has a part that watches it and returns a decision. Only class.apply changes the state (transition.go).
// The rule for a plain outage is asked before all parts (outage.go). What the policy means for them is one value (rules.go).
//
// A move whose calls fare no better elsewhere ends early. From Held or OnTrial the class then becomes Suspected, to
// compare the next target, or Shifting, to search for a split, or Trusted.
//
//	Trusted    It takes its calls, and learns its baseline (detect.go, onset.go).
//	Suspected  A few of its calls go elsewhere, and both sides are compared (compare.go, verdict.go). Clusters whose own
//	           calls show the same symptoms are left out (neighbors.go). A refused move starts a backoff (backoff.go).
//	Held       All of its calls go elsewhere, and are judged there (move.go).
//	OnTrial    Single calls test it (trial.go).
//	Shifting   A part of its calls goes elsewhere: on the way back (steps.go), or because the others cannot take all (split.go).
//
// "Here" is the class under review, and "there" the others. A signal is an outcome or slowness, and a symptom is a
// signal that is more frequent here than in the baseline. A proof is the statistic of a G-test.
//
// A policy with FailuresOnly narrows what makes a class Suspected (failures.go), and reports the rest (report.go).
// Sessions that have returned stay if a step fails for one or two other clients (bystanders.go).
// Displaced connections return in steps of their own (recovery.go, patience.go). Among many pods, "there" is a sample (large.go).
//
// The package owns these decisions. It leaves to its callers what a call's outcome is, which targets are allowed, and
// the order of the others. It has no clock, lock or randomness: a Group and its Targets belong to one goroutine at a time.
// federation/dataplane/degraded/regret judges it on generated worlds.
//
// Invariants:
//  1. A target that does not take a call goes behind the others. It is never removed.
//  2. Traffic moves only if another target has done clearly better with calls of the same period. The exceptions are a
//     run of refusals, because a refused call goes on to the next target anyway, and a class that has the degradation
//     for which the other class has moved.
//  3. An answer of another kind than usual is no success, and speed never makes up for it.
//  4. A move is taken back when its calls fare worse than those that stayed.
//  5. In the long run, comparisons that find nothing take about one call in 200, unless nearly all calls fail anyway.
//  6. A baseline does not learn a degradation that began after it, unless that is no failure, and has been reported for maxReport.
//  7. A target's memory has a fixed bound.
//  8. Under FailuresOnly no call leaves a cluster unless failures have risen above the baseline, exceed two thirds, or
//     miss an objective. Writes, connections and the reads of a port with writes leave only if at least half of them
//     fail. Reads and writes then leave together, except for the single calls of comparisons and trials.
//  9. A step of a return is taken back when it fails clearly more calls than the others, however few those are.
//  10. No backoff or split keeps calls in a cluster that fails all of them while another serves as usual.
package degraded
