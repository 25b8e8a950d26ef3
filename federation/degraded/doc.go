// Package degraded finds the targets that serve clearly worse than another one could, and says which calls go
// elsewhere. A Group holds the targets that can serve the same calls: the clusters of a service port, or its pods.
//
// A target goes through these states:
//
//	Trusted    It takes its calls. Many bad ones among the newest make it Suspected.
//	Suspected  A few of its calls go elsewhere, and the outcomes on both sides are compared. If the others do
//	           no better, it is Trusted again, and further comparisons wait.
//	Shifting   A part of its calls goes elsewhere. That part grows while the others do better, and else shrinks.
//	Held       All of its calls go elsewhere.
//	OnTrial    Single calls test it. A bad one holds it again, and enough good ones start the way back.
//
// The package owns these decisions. It leaves to its callers what a call's outcome is, which targets are allowed, and
// the order of the others. It has no clock, lock or randomness: a Group and its Targets belong to one goroutine at a time.
//
// Invariants:
//  1. A target that does not take a call goes behind the others. It is never removed.
//  2. Traffic moves only if another target has done clearly better with calls of the same period. The one exception is
//     a run of refusals, because a refused call goes on to the next target anyway.
//  3. Comparisons that find nothing take about one call in 200.
//  4. A held target returns only after trials that were good for Config.Proof, or when the others do as badly; and then by a ramp.
package degraded
