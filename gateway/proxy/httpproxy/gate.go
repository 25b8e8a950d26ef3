package httpproxy

import "time"

// Gate has a client's requests wait until there is CPU time for them. No method blocks.
type Gate interface {
	// TryStart says whether a request may start now. If not, Enqueue calls decide once. timeout is the client's, or 0.
	TryStart() bool
	Enqueue(timeout time.Duration, decide func(waited time.Duration, start bool))
	// TurnAway says whether an HTTP/2 request is refused unread, and counts it if so. No handler gets it.
	TurnAway() bool
}

// Admission is what a Gate has decided. The handler answers a request that is refused.
type Admission struct {
	Waited  time.Duration
	Refused bool
	// Reset says that an HTTP/2 client has ended the request during the wait.
	Reset bool
}

// pass waits at a gate, which may be nil.
func pass(gate Gate) Admission {
	if gate == nil || gate.TryStart() {
		return Admission{}
	}
	decision := make(chan Admission, 1) // from the gate, once
	gate.Enqueue(0, func(waited time.Duration, start bool) { decision <- Admission{Waited: waited, Refused: !start} })
	return <-decision
}
