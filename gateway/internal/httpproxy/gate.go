package httpproxy

import "time"

// Gate has a client's requests wait until there is CPU time for them. Neither method blocks.
type Gate interface {
	// TryStart says whether a request may start now. If not, Enqueue calls decide once. timeout is the client's, or 0.
	TryStart() bool
	Enqueue(timeout time.Duration, decide func(waited time.Duration, start bool))
}

// Admission is what a Gate has decided. The handler answers a request that is refused.
type Admission struct {
	Waited  time.Duration
	Refused bool
}

// pass waits at a gate, which may be nil.
func pass(gate Gate) Admission {
	if gate == nil || gate.TryStart() {
		return Admission{}
	}
	decision := make(chan Admission, 1) // from the gate, once
	gate.Enqueue(0, func(waited time.Duration, start bool) { decision <- Admission{waited, !start} })
	return <-decision
}
