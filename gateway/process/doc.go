// Package process groups what keeps the gateway's process quick and alive, whatever it carries: batches of work, reused
// goroutines, cheap timing, recovery from panics, the liveness check, and the handover of listeners to a successor.
//
// Its packages import no other package of the gateway.
package process
