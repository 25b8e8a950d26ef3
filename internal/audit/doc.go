// Package audit writes the audit records of operators and gateways: one line of the process's log for
// each event, with the same fields for every kind of event.
//
// It leaves to its callers when an event has happened, and how often a repeated one is worth a record.
// Any goroutine may call it. It imports only the standard library.
//
// Invariants:
//  1. Every record has every field, in the same order, under the key "audit".
//  2. A record is written whatever the log level.
//  3. No text field is longer than MaxField bytes.
package audit
