// Package tokenstore keeps an inviter's join tokens in its own cluster: one Secret for each token,
// and one ConfigMap in which the leading operator says what a new token must contain.
//
// It owns those objects' names and content, and the checks before a token is issued. It leaves
// redemption to controllers/member/invite.
//
// A Store may be used from any goroutine.
//
// Invariants:
//  1. A token's secret is stored nowhere, only its hash.
//  2. A record is changed only by compare-and-swap, so of two redemptions, or of a redemption and a
//     revocation, one sees the other.
package tokenstore
