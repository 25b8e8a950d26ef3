package resilience

import (
	"context"
	"time"
)

// A busy gateway has to read all that it is sent before it can refuse any of it, and the calls of other services wait
// behind that. So until a refusal has set the window, the excess of a backlog waits here.
const (
	// The target is sent what it accepts in a round trip and sentAhead, and at least minAhead attempts.
	sentAhead, minAhead = 300 * time.Millisecond, 128
	// It may have more than that for a round trip and answersWithin before calls wait, so a burst goes out whole.
	answersWithin = 100 * time.Millisecond
	// acceptanceSpan is over how long its acceptances are counted.
	acceptanceSpan = time.Second
)

// turns are the calls that wait to be sent to a target.
type turns struct {
	waiting int
	// first is held, by a send, by the call that has waited longest. answered wakes that call; full = already told.
	// Both have a buffer of 1, and are nil until a call waits.
	first, answered chan struct{}
	// aheadSince is since when too many attempts are pending; 0 if they are not.
	aheadSince time.Duration
	accepted   window
}

// Behind says whether a call to a target whose gateways are late has to begin with BeginInTurn.
func (t *Target) Behind(roundTrip time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	b, now := &t.breaker, t.now()
	switch {
	case b.hasWindow(now):
		return false
	case b.turns.waiting > 0:
		return true
	case !b.farAhead(now, roundTrip):
		b.turns.aheadSince = 0
		return false
	case b.turns.aheadSince == 0:
		b.turns.aheadSince = now
	}
	return now-b.turns.aheadSince >= roundTrip+answersWithin
}

// BeginInTurn is Begin for a call that first waits until the target has caught up. It fails with the cause of ctx,
// or with the error of check, which it calls after the wait. Calls that wait count against MaxPending.
func (t *Target) BeginInTurn(ctx context.Context, c Call, roundTrip time.Duration, check func() error) (*Attempt, error) {
	if !t.joinTurns() {
		return nil, ErrBacklog
	}
	defer t.leaveTurns()
	turns := &t.breaker.turns
	select {
	case turns.first <- struct{}{}:
		defer func() { <-turns.first }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	for t.farAhead(roundTrip) {
		select {
		case <-turns.answered:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	if err := check(); err != nil {
		return nil, err
	}
	return t.beginCall(c, true)
}

func (t *Target) joinTurns() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	turns := &t.breaker.turns
	if turns.waiting+t.breaker.use.Pending >= t.cfg.MaxPending {
		t.countShed(limitCPU)
		return false
	}
	if turns.waiting++; turns.first == nil {
		turns.first, turns.answered = make(chan struct{}, 1), make(chan struct{}, 1)
	}
	return true
}

func (t *Target) leaveTurns() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.breaker.turns.waiting--
}

func (t *Target) farAhead(roundTrip time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.breaker.farAhead(t.now(), roundTrip)
}

func (b *breaker) farAhead(now, roundTrip time.Duration) bool {
	if b.use.Pending < minAhead {
		return false
	}
	accepted, _ := b.turns.accepted.sum(now, acceptanceSpan)
	return time.Duration(b.use.Pending)*acceptanceSpan >= time.Duration(accepted)*(roundTrip+sentAhead)
}

// answered notes that an attempt is no longer pending.
func (b *breaker) answered() {
	if b.use.Pending--; b.use.Pending < minAhead {
		b.turns.aheadSince = 0
	}
	if b.turns.waiting > 0 {
		select {
		case b.turns.answered <- struct{}{}:
		default:
		}
	}
}
