// Package builtinstore runs the policy store that the chart installs inside the clusters
// (store.enabled). In an author it enrols and removes clusters. In the founder, or in one other author while
// that is away, it turns on authentication, renews certificates and grows the store. In every cluster it
// follows the store's members, and fetches what the authors have issued.
//
// It owns the users, the membership and the objects named in names.go. It leaves the pod, the CA and the
// founder's certificates to the chart and cert-manager (where members are declared, it asks for those itself),
// the relay to gateway/ingress, and the decision
// whom to enrol to its caller.
//
// Any goroutine may call a Store. Only the leading operator does.
//
// Invariants:
//  1. No private key leaves its cluster. An author signs public keys, and chooses the names itself.
//  2. No certificate is handed out before authentication is on.
//  3. The store has the enrolments, and the founder a copy: an empty store gets its users from that. A revoked
//     key is never enrolled again.
//  4. New members are learners until all of them run and are reached through their gateways.
//  5. A voting member is removed only by Remove and RemoveVoter, never because a list has changed.
//  6. Every step can be repeated, and each is decided from what the store and the objects say now.
package builtinstore
