// Package kept lets a service's access and residency rules outlive the objects that carried them.
//
// It owns what each cluster tells the others about a service's restrictions, an access.Shared, and which of those
// statements bind. Every exporter has a copy of each rule that binds its service. A copy has no effect while its source
// speaks for itself. It binds, as a kept rule, once the source has gone or has lost its memory. The package leaves the
// writing to the export controller, and time to its caller. Any goroutine may call it.
//
// Invariants:
//  1. A missing value ends no rule. Only its origin's word does, or a revocation by an author.
//  2. An origin lifts a deleted rule only if its namespace and its export have stayed for Local.Delay.
//  3. A source that is older than a copy, as after a restore, does not replace that copy.
//  4. When no cluster exports the service, the copies and the kept rules end.
//  5. Only the oldest export begins to share an isolation, and one that has lasted for less than Local.Delay is not kept.
package kept
