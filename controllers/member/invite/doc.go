// Package invite is the inviter's side of joining: it redeems tokens, and withdraws the admissions
// of clusters that have left.
//
// It owns the decision whom to admit, and this cluster's admissions in the policy store. It leaves
// the connection to federation/trust/join, the records to controllers/member/tokenstore, store users to
// controllers/member/builtinstore, and whether an admission is believed to each reader's engine.
//
// Reconcile runs on every replica, and writes only on the leader. Any goroutine may call Live and
// Redeem.
//
// Invariants:
//  1. A token admits one root. Its record names that root before anything else is written.
//  2. A client that does not know a token's secret learns nothing of its state, and changes nothing.
//  3. An admission is written before the store user and deleted after it, so no user outlives it.
//  4. An admission is never withdrawn, and a store user never removed, for a name that the store
//     shows as registered, unless a token replaces that cluster and it does not reach the store.
//  5. What a cluster has signed is inherited before the trust in it ends.
//  6. A declared secret admits one root. The charter names that root before an admission is written.
package invite
