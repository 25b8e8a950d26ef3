// Package accesslog writes the gateway's JSON access log.
//
// It owns the fields of a line, and the queue in front of the output. It leaves the choice of what is
// logged to gateway/tracing.
//
// Add may be called from any goroutine, Run from one.
//
// Invariants:
//  1. Add never blocks. An entry that finds the queue full is dropped and counted.
//  2. Each write to the output consists of whole lines.
//  3. A field keeps its name, type and meaning in all later releases.
package accesslog
