package upstream

import (
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Lag is how much the gateways on the Conn's way may add to a call for want of CPU.
func (up *Conn) Lag(c *Connector) time.Duration { return c.lag(up.path) }

// Explain adds the cause to the peer's refusal of a pending Conn, if that is a gateway's lack of CPU.
func (up *Conn) Explain(err error) error {
	switch reason := NackReason(err); {
	case reason == tunnel.Full && up.path.PeerLag() > 0:
		return fmt.Errorf("%w: %w", resilience.ErrBacklog, err)
	case reason == tunnel.Expired && up.Lag(up.search.Connector) > up.lag:
		return fmt.Errorf("%w: %w", tunnel.ErrLagged, err)
	case reason == tunnel.Expired: // it came too late, which another round can mend
		return fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	return err
}

// After a wait of spillAfter at a busy peer, another cluster serves a call better. After one of burstEnds, the peer
// would refuse further calls, but only when it has spent most of its CPU time on reading them.
const spillAfter, burstEnds = 400 * time.Millisecond, time.Second

// noteBacklog takes the time that an acceptance has needed, and limits further attempts if the peer's queue is too long.
func (up *Conn) noteBacklog(took time.Duration) {
	if took += up.search.held; took < spillAfter || up.Attempt == nil || up.path.PeerLag() == 0 {
		return
	}
	if waited := took - up.path.RTT(); waited >= burstEnds || waited >= spillAfter && up.search.maySpill(up.path.View().Cluster) {
		up.Attempt.Delayed()
	}
}
