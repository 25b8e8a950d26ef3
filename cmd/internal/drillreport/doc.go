// Package drillreport renders the last run of a FailoverDrill as Markdown, JSON, JUnit XML or an
// SVG plot, for causewayctl and other front ends.
//
// It owns the formats. It leaves reading the object to cmd/internal/drillclient, and measuring and
// judging a run to the operators.
//
// Its functions do no I/O, and may be called from any goroutine.
//
// Invariants:
//  1. A report describes the run that took place, even if the spec has changed since.
//  2. SVG and JUnit escape the object's text. Markdown does not: sanitize it before showing it as
//     HTML.
package drillreport
