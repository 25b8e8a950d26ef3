package inflight

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// Causes are reviewed every reviewEvery. Connections whose turn has come are looked at every pollEvery.
	reviewEvery, pollEvery = time.Second, 25 * time.Millisecond
	// turnWindow is how long before a gateway's deadline the turns begin.
	turnWindow = 10 * time.Second
)

// Cause is why a connection should end.
type Cause uint8

// The causes.
const (
	Stopping Cause = iota // a gateway on its way stops
	Drained               // new connections have long been going elsewhere
	Recalled              // it can go the direct way again
	causes
)

// term is what a cause gives a connection. From turn on it ends in a pause; a zero turn is never. Without a deadline,
// it never takes a shorter pause than usual.
type term struct{ turn, deadline time.Time }

func (t term) begun(now time.Time) bool { return !t.turn.IsZero() && !now.Before(t.turn) }

// Closer ends connections in their pauses, so that their clients make new ones.
type Closer struct {
	// Every shortens the time between reviews; 0 does not.
	Every time.Duration
	// Deadline is when this gateway cuts its connections; zero while it is not stopping.
	Deadline func() time.Time
	// Last makes the turns later, so that the callers' gateways come first.
	Last bool
	// PeerDrain is how long a stopping peer is taken to serve if it does not tell; 0 leaves its connections alone.
	PeerDrain time.Duration
	// Drains is called for each review; may be nil. Its result says how long connections may stay at a place, or 0 for ever.
	Drains func() func(Place) time.Duration
	// Homes may be nil if no session has a home.
	Homes Homes
	// Closing is told of each connection that is about to be closed; may be nil.
	Closing func(*Placement, Cause)

	open    set[Placement]
	recalls recalls
}

// Add keeps a placement under review until its Remove.
func (c *Closer) Add(p *Placement) {
	if s := p.Session; s != nil {
		s.Conn.MeasurePauses(s.ToPod)
	}
	c.open.add(p, &p.member)
}

// Len is the number of placements under review.
func (c *Closer) Len() int { return len(c.open.all()) }

// Run works until ctx ends.
func (c *Closer) Run(ctx context.Context) {
	defer c.recalls.probes.Wait()
	var waiting []*Placement
	for review := time.Tick(min(max(cmp.Or(c.Every, reviewEvery), pollEvery), reviewEvery)); ; {
		var poll <-chan time.Time
		if len(waiting) > 0 {
			poll = time.After(pollEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-review:
			waiting = c.review(ctx)
		case <-poll:
		}
		now := time.Now()
		waiting = slices.DeleteFunc(waiting, func(p *Placement) bool { return c.closeIfDue(p, now) })
	}
}

// review has each cause give its terms, and returns the connections whose turn comes before the next review.
func (c *Closer) review(ctx context.Context) (waiting []*Placement) {
	now, all, deadline := time.Now(), c.open.all(), c.Deadline()
	c.recalls.review(ctx, c.Homes, all, now)
	drains := c.drains(all)
	for _, p := range all {
		if p.CloseIfUnused != nil {
			p.CloseIfUnused()
		}
		stops, peerStops, recalled := deadline, false, term{}
		if s := p.Session; s != nil {
			if recalled = c.recalls.term(s, now); s.PeerStops != nil {
				stops, peerStops = s.PeerStops()
			}
		}
		stopping := p.Session != nil && (peerStops || !deadline.IsZero())
		if !stopping && drains[p.Place] == 0 && recalled.turn.IsZero() {
			p.ending = nil
			continue
		}
		if p.ending == nil {
			p.ending = &ending{chance: rand.Float64()}
		}
		e := p.ending
		e.drain(now, drains[p.Place])
		e.terms[Recalled] = recalled
		switch {
		case !stopping:
			e.stop(now, time.Time{}, c.Last)
		case !peerStops:
			e.stop(now, deadline, c.Last)
		default:
			if e.guess.IsZero() && c.PeerDrain > 0 {
				e.guess = now.Add(c.PeerDrain)
			}
			e.stop(now, earlier(deadline, cmp.Or(stops, e.guess)), c.Last)
		}
		if slices.ContainsFunc(e.terms[:], func(t term) bool { return t.begun(now.Add(reviewEvery)) }) {
			waiting = append(waiting, p)
		}
	}
	return waiting
}

// drains asks once for each place.
func (c *Closer) drains(all []*Placement) map[Place]time.Duration {
	if c.Drains == nil || len(all) == 0 {
		return nil
	}
	drains, drainAt := map[Place]time.Duration{}, c.Drains()
	for _, p := range all {
		if _, asked := drains[p.Place]; !asked {
			drains[p.Place] = drainAt(p.Place)
		}
	}
	return drains
}

// closeIfDue says whether the connection has ended. At a gateway's deadline it is left to that gateway.
func (c *Closer) closeIfDue(p *Placement, now time.Time) bool {
	for cause := range causes {
		t := p.ending.terms[cause]
		if !t.begun(now) || cause == Recalled && c.recalls.refused(p.Session, now) {
			continue
		}
		quiet, overdue := p.pauses(t, now), cause != Stopping && !t.deadline.IsZero() && !now.Before(t.deadline)
		if !quiet && !overdue || cause == Recalled && !c.recalls.take(c.Homes, p.Session, now) {
			continue
		}
		if p.member.remove() {
			if c.Closing != nil {
				c.Closing(p, cause)
			}
			if p.Session != nil {
				p.Session.spared.Store(quiet)
			}
			p.Conn.Evict()
		}
		return true
	}
	return false
}

// EvictDead ends the connections whose pod has died without closing them. One goroutine calls it.
func (c *Closer) EvictDead(now time.Duration) {
	for _, p := range c.open.all() {
		if p.Dead != nil && p.Dead(now) {
			p.Conn.Evict()
		}
	}
}

// ending is the terms of a connection that has a cause to end.
type ending struct {
	terms [causes]term
	// chance spreads the turns, so that the clients do not all connect at once.
	chance float64
	// displaced is since when new connections go elsewhere. guess stands for the deadline of a peer that tells none.
	displaced, guess time.Time
	// busyUntil is the earliest time at which a stream can have been quiet for long enough.
	busyUntil time.Time
}

// drain gives a turn once the connection has stayed for a time, and as long again to find a pause.
func (e *ending) drain(now time.Time, stay time.Duration) {
	if stay == 0 {
		e.displaced, e.terms[Drained] = time.Time{}, term{}
		return
	}
	e.displaced, stay = cmp.Or(e.displaced, now), stay+e.part(stay/4)
	e.terms[Drained] = term{e.displaced.Add(stay), e.displaced.Add(2 * stay)}
}

// stop gives a turn shortly before a gateway's deadline: until then, work may end by itself.
func (e *ending) stop(now, deadline time.Time, last bool) {
	switch t := &e.terms[Stopping]; {
	case deadline.IsZero():
		*t = term{}
	case !deadline.Equal(t.deadline):
		window := min(turnWindow, deadline.Sub(now)/3)
		if last {
			window /= 2
		}
		*t = term{deadline.Add(e.part(window/3) - window), deadline}
	}
}

func (e *ending) part(d time.Duration) time.Duration { return time.Duration(e.chance * float64(d)) }

// earlier takes a zero time for never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
