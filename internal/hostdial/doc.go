// Package hostdial connects to hosts that are known by name, such as a cloud's load balancers, without
// waiting for DNS.
//
// It owns the last answer for each name, when a name is looked up again, and the race between its
// addresses. It leaves the connection itself, handshake included, to the caller's Connect.
//
// All methods may be called from any goroutine.
//
// Invariants:
//  1. Only a name that has never had an answer makes a dial wait for DNS.
//  2. A failed lookup keeps the last answer, however old. Callers authenticate whom they reach.
//  3. A name with a dot is looked up as an absolute name, unless it ends in ".svc". The resolver's
//     search list is tried only for a name that has never resolved that way.
//  4. A dial returns one connection, and closes every other one that it has made.
package hostdial
