// Package latency keeps the last hour of round trips between regions.
//
// It owns how the links between clusters add up to pairs of regions, the percentiles, and when a
// pair counts as slow. It leaves measuring to the gateways, and the clock and locking to its caller.
//
// A Matrix must be used by one goroutine at a time.
//
// Invariants:
//  1. Memory is bounded: MaxPairs pairs of about 8 KiB each.
//  2. A stale report adds no sample, so a silent region leaves a gap and not a flat line.
//  3. Estimates never mix with measurements.
package latency
