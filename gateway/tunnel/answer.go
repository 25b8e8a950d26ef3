package tunnel

import (
	"sync/atomic"
	"time"
)

// answers is how the peer gateway has answered OPENs lately.
type answers struct {
	opening atomic.Int64 // clients that wait for a tunnel, or for the answer to their OPEN
	took    atomic.Int64 // ns; see Answered
	fullAt  atomic.Int64 // our clock when it last said Full; 0 is never
}

const (
	// usualOpening is how many clients may wait for their answers at once without that being a burst.
	usualOpening = 64
	// perOpening is granted for each one beyond: several times what it takes a slow machine.
	perOpening = 2 * time.Millisecond
	// maxBacklogWait bounds the sum.
	maxBacklogWait = 2 * time.Second
)

// backlog is how much longer an answer may take for the others that wait. A burst has sent all its
// OPENs before AnswerTime can learn from one, and whoever gave up would make it longer. A way that
// is dead ends the wait by its beats.
func (a *answers) backlog() time.Duration {
	return min(time.Duration(max(0, a.opening.Load()-usualOpening))*perOpening, maxBacklogWait)
}

// fullFor is how long a gateway that has said Full is spared, if another one can do.
const fullFor = time.Second

func (a *answers) full(now func() time.Duration) bool {
	at := time.Duration(a.fullAt.Load())
	return at != 0 && now()-at < fullFor
}
