package inflight

import (
	"cmp"
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// linkHold is how long a direct path must have been up before relayed connections return to it, one with each poll.
const linkHold = 15 * time.Second

// Home is where a connection would have gone without a fault.
type Home struct {
	Place
	// Relayed says that it has gone there, but through a relay.
	Relayed bool
}

// Detour describes a connection that is not at its home.
type Detour struct {
	Home   Home
	Client netip.AddrPort
	Began  time.Time
}

// Homes tells whether connections may return. Only Reachable is asked about a relayed one.
type Homes interface {
	// Reachable says whether policy, routes and paths would let a connection return.
	Reachable(home Home) bool
	// Review says whether connections are due, and whether the home should be probed.
	Review(home Home) (due, probe bool)
	// Probe tests the home of a connection, and may wait for that.
	Probe(ctx context.Context, d *Detour)
	// Take says whether one more connection returns now.
	Take(home Home) bool
	// Stay is the connection drain: how long a connection that is due may wait for a usual pause.
	Stay(home Home) time.Duration
}

// recalls has the homes of the latest review that connections can reach.
type recalls struct {
	byHome map[Home]*recall
	probes sync.WaitGroup
}

type recall struct {
	// turn is zero while no connection may return. refused is the latest poll at which no further one might.
	turn, refused time.Time
	probing       atomic.Bool
	// wanted is when connections first were due, since the home last needed a probe. stay is 0 for relayed ones.
	wanted time.Time
	stay   time.Duration
}

// review asks once for each home. A connection that ends within reviewEvery causes no probe.
func (rs *recalls) review(ctx context.Context, homes Homes, all []*Placement, now time.Time) {
	was := rs.byHome
	rs.byHome = map[Home]*recall{}
	for _, p := range all {
		if p.Session == nil || p.Session.Detour == nil {
			continue
		}
		d := p.Session.Detour
		if _, asked := rs.byHome[d.Home]; asked || now.Sub(d.Began) < reviewEvery {
			continue
		}
		if rs.byHome[d.Home] = nil; !homes.Reachable(d.Home) {
			continue
		}
		r := cmp.Or(was[d.Home], &recall{turn: now.Add(linkHold)})
		if rs.byHome[d.Home] = r; d.Home.Relayed {
			continue
		}
		due, probe := homes.Review(d.Home)
		switch r.stay = homes.Stay(d.Home); {
		case probe:
			r.turn, r.wanted = time.Time{}, time.Time{}
		case !due:
			r.turn = time.Time{}
		case !r.turn.IsZero() && r.turn.Before(now): // the step goes on
		default:
			r.turn, r.wanted = now, cmp.Or(r.wanted, now)
		}
		if probe && !r.probing.Swap(true) {
			rs.probes.Go(func() { homes.Probe(ctx, d); r.probing.Store(false) })
		}
	}
}

// term says from when a session may return; zero is not yet. A young one has not shown its pauses.
// One that has found none within the connection drain gets a deadline, as in a drain. It still waits for its step.
func (rs *recalls) term(s *Session, now time.Time) term {
	if s.Detour == nil || rs.byHome[s.Detour.Home] == nil || now.Sub(s.Detour.Began) < reviewEvery {
		return term{}
	}
	r := rs.byHome[s.Detour.Home]
	wanted := later(r.wanted, s.Detour.Began)
	if r.turn.IsZero() || r.stay == 0 || now.Sub(wanted) < r.stay {
		return term{turn: r.turn}
	}
	return term{r.turn, later(wanted.Add(2*r.stay), r.turn.Add(2*hurry))}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// refused spares the look at a session whose home has had its share of this poll.
func (rs *recalls) refused(s *Session, poll time.Time) bool {
	return rs.byHome[s.Detour.Home].refused.Equal(poll)
}

// take says whether a session that is in a pause returns now.
func (rs *recalls) take(homes Homes, s *Session, poll time.Time) bool {
	home := s.Detour.Home
	taken := home.Relayed || homes.Take(home)
	if home.Relayed || !taken {
		rs.byHome[home].refused = poll
	}
	return taken
}
