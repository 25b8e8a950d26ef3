package inflight

import (
	"context"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
)

// recall brings back the detours of one home.
type recall struct {
	home    Home
	homes   Homes
	detours []*Detour
	// from is when all connections may begin to return; zero while they may not.
	from time.Time
	// trialUntil is until when one connection should return as a trial.
	trialUntil time.Time
}

func (r *recall) run(ctx context.Context, reviews <-chan []*Detour) {
	for {
		var poll <-chan time.Time
		if r.urgent() {
			poll = time.After(pollEvery)
		}
		select {
		case <-ctx.Done():
			return
		case r.detours = <-reviews:
			if r.detours == nil {
				return
			}
			r.review(ctx)
		case <-poll:
		}
		r.detours = slices.DeleteFunc(r.detours, r.end)
	}
}

// urgent says whether some connection is waiting for a short pause.
func (r *recall) urgent() bool {
	return time.Now().Before(r.trialUntil) || slices.ContainsFunc(r.detours, func(d *Detour) bool {
		due := r.dueFor(d)
		return due >= 0 && due < pollFor
	})
}

// dueFor is how long a connection has been allowed to return; negative if it is not.
func (r *recall) dueFor(d *Detour) time.Duration {
	if r.from.IsZero() {
		return -1
	}
	return min(time.Since(r.from), time.Since(d.began)) - d.delay
}

// review finds out whether connections may return.
func (r *recall) review(ctx context.Context) {
	var hold time.Duration
	verdict := degraded.RecallAll
	switch {
	case !r.homes.Reachable(r.home):
		verdict = degraded.RecallNone
	case r.home.Relayed:
		hold = linkHold
	case r.from.IsZero() || !r.homes.Trusted(r.home): // a server may count probes as failed handshakes, so they stop early
		verdict = r.homes.Probe(ctx, r.detours[0])
	}
	switch {
	case verdict == degraded.RecallOne:
		r.from, r.trialUntil = time.Time{}, time.Now().Add(longPauseFor)
	case verdict == degraded.RecallNone:
		r.from = time.Time{}
	case r.from.IsZero():
		r.from = time.Now().Add(hold)
	}
}

// end closes a connection if it is due and quiet, and says whether it has.
func (r *recall) end(d *Detour) bool {
	due, untilTrial := r.dueFor(d), time.Until(r.trialUntil)
	needed := QuietEnough
	if due >= longPauseFor || untilTrial > 0 && untilTrial < longPauseFor-QuietEnough {
		needed = shortPause
	}
	if due < 0 && untilTrial <= 0 || d.Pause() < needed {
		return false
	}
	r.trialUntil = time.Time{}
	d.Remove()
	d.End()
	return true
}
