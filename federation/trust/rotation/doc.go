// Package rotation holds what clusters tell each other while one of them replaces a key, and the
// decisions that follow from it.
//
// It owns the signed Update, the Statement in a cluster's registration, the rule by which a member follows
// updates, the verdict on each member, and the list of certificates with their ages. It leaves objects,
// issuers and the order of steps to controllers/member/rotation.
//
// It is pure: any goroutine may call it.
//
// Invariants:
//  1. A member follows an update only if an operator of that cluster has signed it under the roots that
//     the member holds, with a key that the cluster has not retired.
//  2. A member never goes back to an earlier update.
//  3. An update changes roots only in a trust domain that belongs to its cluster alone, and only in
//     members that do not list that domain in their own settings. Elsewhere it can only renew a root under its own key.
//  4. A retired key is refused only in certificates of the cluster that retired it.
package rotation
