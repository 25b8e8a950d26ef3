// Package accident is the model behind the property that no accident lifts a restriction or opens a second copy of a
// service's data.
//
// It owns the histories, fixed and generated, what each of their states forbids, and the judgement of recorded calls.
// It leaves clusters, faults and calls to e2e/mesh, which plays the histories. A Record may be used from any goroutine,
// and all else is pure.
//
// Invariants:
//  1. The judgement reads no clock. A route is forbidden from when calls have shown the restriction, until a deliberate
//     act that loosens it begins. Only a call that lies wholly between the two is a violation.
//  2. Every restriction changes what some caller sees, so calls can show it. No history stacks two on one caller.
//  3. Some cluster exports the service from a history's first act to its last.
package accident
