// Package access decides who may call an exported service. It owns the rules of one service, their
// compiled form, and the decision with its reason.
//
// It leaves translating AccessPolicies to the operator, finding a client's Caller to the gateway, and
// acting on a Decision to the gateway's ingress and egress.
//
// Rules never change after Compile, so any goroutine may use them.
//
// Invariants:
//  1. Nil Rules allow every call.
//  2. A policy in audit mode never changes which calls are allowed.
//  3. An unknown caller matches no rule that names callers, a cluster without an attested region
//     matches no rule that names regions, and a rule that names nothing matches nobody.
//  4. Decide does not allocate. It takes a few map lookups, and one step for every 64 rules.
package access
