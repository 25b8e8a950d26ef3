// Package drill rehearses failures: it says whether a drill may begin (Preflight), what
// the coordinator does next (Step), what each cluster's gateways have to break and to
// measure (Orders), for how long a coordinator is believed to live (Pulse), and whether
// the objectives were met (Judge).
//
// It owns the life of a run and its guards. It leaves to others how a fault is made and
// connections are measured (gateway/fault), where the values are kept and who coordinates
// (federation/policystore), and where traffic would go (federation/decide/routing).
//
// Everything is a pure function of its arguments: no I/O, no clock, no goroutine;
// callable from anywhere at once. Nothing that is passed in is changed.
//
// Invariants:
//  1. A fault ends at most FaultTTL after its coordinator's last word, and after its own
//     duration whatever anybody says: nobody needs to be alive for it. Operators that have
//     lost the policy store hear no word, and get it back after the duration, a minute at most.
//  2. No coordinator goes on with a run that another one has begun: it ends it.
//  3. A run ends at once when something fails that it has not broken, when real clients
//     suffer more than the guard allows, and when its author says so.
//  4. A fault begins only after connections have been measured without it for some seconds
//     in which none of them failed.
//  5. One run answers all requests that ask the same under one name, wherever they stand.
//  6. A run does not begin if a process with a part in its fault cannot make it, and ends at once
//     when the fault fails. No time is kept of a fault that was not in force.
//  7. A pass names its evidence. A standby that fails a check before the fault ends the run without one, unless it is forced.
//  8. A run passes only if every calling cluster has reported on every port that it has to measure, and every check of the drill has a result.
//  9. No total is better than the worst reading, whether the run has space for that reading or not.
//
// 10. A cluster with many ports reports a summary of all and its worst readings (Report). A failure that only the summary counts fails the run too.
package drill
