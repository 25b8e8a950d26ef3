// Package pace slows transfers down to what the CPU can carry, so that small calls find it free.
//
// A process that uses all of its quota or share is stopped by the kernel for most of each period, and every call waits
// with it. No order of work inside the process helps then. So once rounds keep being late, the process's CPU time gets a
// limit below what it could have, and transfers move only within that. Ports share what is left by weight,
// in pieces of gateway/process/bulk.
//
// The package has no clock, lock or goroutine. It leaves those, and the end of a round, to gateway/admission.
//
// Invariants:
//  1. Nothing waits in a process whose rounds are punctual, or late only once in a while.
//  2. A port that stays within its share never waits.
//  3. No piece is refused, and none waits for much longer than MaxWait.
//  4. However late rounds are, transfers keep a part of the CPU time that the process gets.
package pace
