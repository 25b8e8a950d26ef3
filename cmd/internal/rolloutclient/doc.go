// Package rolloutclient follows, pauses, resumes and undoes the rollout of a RoutingPolicy, for
// causewayctl and other front ends.
//
// It owns how these requests are written to the policy's annotations, and how the policy's status
// tells that they took effect. It leaves acting on them to controllers/traffic/policy, and flags and tables
// to its caller.
//
// A Client may be used from any goroutine.
//
// Invariants:
//  1. Only the hold and undo annotations are written, and only if the policy is unchanged since it
//     was read.
//  2. Pause, Resume and Undo succeed only once the status shows their effect.
//  3. An undo that the operator refuses is withdrawn.
package rolloutclient
