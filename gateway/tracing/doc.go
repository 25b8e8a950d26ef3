// Package tracing samples the gateway's requests and connections, and turns them into OpenTelemetry spans
// and access log entries.
//
// It owns the sampling decision, W3C Trace Context, the spans' names and attributes, and their export. It
// leaves the log's format to gateway/tracing/accesslog, and the reason for a target to gateway/upstream.
//
// A Tracer may be used from any goroutine, a Call from the one that serves it. A nil Tracer and a nil Call
// do nothing.
//
// Invariants:
//  1. What is not sampled allocates nothing, and its headers stay as they are.
//  2. Only Run calls the SDK. A Call that finds the queue full is dropped and counted, so no request waits
//     for the collector.
//  3. Sampling is rate-limited whatever clients send, and their traces cannot crowd out the gateway's own.
//  4. The ingress never starts a trace.
//  5. No query, header value or body leaves the process, and all text from clients and peers is bounded.
package tracing
