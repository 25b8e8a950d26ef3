// Package join is the protocol in which a newcomer redeems a token: one TLS 1.3 connection through
// the inviter's gateway port, with one JSON request and one JSON answer.
//
// It owns the messages, both ends' authentication, and the server's limits. It leaves the decision
// to an Inviter, the listener to federation/engine, and retries to the caller of Redeem.
//
// A Server may be used from any goroutine.
//
// Invariants:
//  1. The newcomer sends the secret only to the inviter's operator, under the roots in the token, or under those
//     to which that operator's signed updates lead from them.
//  2. A client that does not name a live token gets no certificate and costs no public-key work.
//  3. An Inviter sees only requests whose sender has an operator's key under the bundle that it offers.
//  4. Every message is bounded in size, and every connection in time.
package join
