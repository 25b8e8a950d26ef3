// Package jointoken is the token with which an author of a federation invites one cluster.
//
// It owns the token's content and its text form. It leaves the inviter's record of a token to
// controllers/member/tokenstore, and redemption to federation/trust/join.
//
// A Token is a value: any goroutine may use it.
//
// Invariants:
//  1. Parse returns only tokens that pass Validate.
//  2. No error and no formatted Token contains the secret.
//  3. The checksum detects damage, not forgery. The inviter decides by its own record, so a
//     holder who edits a token gains nothing.
package jointoken
