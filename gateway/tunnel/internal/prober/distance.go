package prober

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation/table"
)

// Timeouts follow the round trip, and only a connection can measure it. So a path that has become much longer
// would never connect again. While heartbeat dials time out, a dial with a long timeout goes on beside them, and its
// duration stands in for the round trip until the next PONG.

const (
	// measureEvery is the least time between two such dials. They overlap, because one that began
	// during an outage may wait seconds for its kernel's next SYN.
	measureEvery = 4 * time.Second
	// slowDial is how much longer than two round trips a dial must take to cast doubt on them.
	slowDial = 500 * time.Millisecond
	// maxRoundTrip is the longest that a path supports. A PING that has taken longer has waited for the end of an outage.
	maxRoundTrip = 3 * time.Second
)

// ExpectedRTT is the round trip that timeouts allow for; 0 is unknown.
func (p *Prober) ExpectedRTT() time.Duration {
	return max(p.RTT(), time.Duration(p.timing.dialTook.Load()))
}

// measure starts a dial with a long timeout, unless the path is up or one has started lately.
func (p *Prober) measure(ctx context.Context) {
	now, next := p.deps.Now(), p.timing.nextMeasure.Load()
	if p.up() || int64(now) < next || !p.timing.nextMeasure.CompareAndSwap(next, int64(now+measureEvery)) {
		return
	}
	p.work.Go(func() {
		if took, err := p.deps.Measure(ctx); err == nil {
			p.dialled(took)
			p.Retry()
		}
	})
}

// dialled takes the duration of a dial that has succeeded.
func (p *Prober) dialled(took time.Duration) {
	if !p.up() && took > 2*p.RTT()+slowDial {
		p.timing.dialTook.Store(int64(took))
	}
}

// Measured takes the round trip of a PING on a data tunnel. It stands in too, while no heartbeat connection answers.
func (p *Prober) Measured(rtt time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if (p.status.State == table.PathDown || p.unproven()) && (rtt > p.RTT()+slowDial || p.timing.dialTook.Load() != 0) {
		p.timing.dialTook.Store(int64(min(rtt, maxRoundTrip)))
	}
}
